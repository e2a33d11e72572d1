# HTTPS and SMTP, to any address: a network policy cannot name a host.
- op: add
  path: /spec/egress/-
  value:
    ports:
      - protocol: TCP
        port: 443
      - protocol: TCP
        port: 465
      - protocol: TCP
        port: 587
