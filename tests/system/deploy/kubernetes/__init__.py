"""A real Kubernetes on this machine, and the procedures of the pages in k8s/ carried out on it.

``python -m tests.system.deploy.kubernetes`` runs everything; `programs` lists the requirements.
"""
