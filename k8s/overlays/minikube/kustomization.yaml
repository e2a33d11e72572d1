# For one machine, because minikube prepares volumes only on its first one. It has a locally
# built image, and the cookie from a file in this folder.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: parking
resources:
  - ../../base
components:
# - ../../components/lanes
# - ../../components/office
# - ../../components/relay
# - ../../components/strong
replicas:
  - name: parkingd
    count: 3
images:
  - name: parkingd
    newTag: dev
secretGenerator:
  # head -c 32 /dev/urandom | base64 > cookie; the file is not kept in git.
  - name: parkingd-cookie
    files:
      - cookie
