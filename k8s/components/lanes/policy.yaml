# Fill in the network of your cameras, relays, signs and broker, in both rules.
- op: add
  path: /spec/ingress/-
  value:
    from:
      - ipBlock:
          cidr: 192.168.10.0/24
    ports:
      - protocol: TCP
        port: api
- op: add
  path: /spec/egress/-
  value:
    to:
      - ipBlock:
          cidr: 192.168.10.0/24
    ports:
      - protocol: TCP
