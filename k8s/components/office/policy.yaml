# Fill in the network of your attendants.
- op: add
  path: /spec/ingress/-
  value:
    from:
      - ipBlock:
          cidr: 192.168.20.0/24
    ports:
      - protocol: TCP
        port: office
