"""A real Kubernetes on this machine, and the procedures of k8s/README.md carried out on it.

``python -m tests.system.deploy.kubernetes`` runs everything; `programs` lists the requirements.
"""
