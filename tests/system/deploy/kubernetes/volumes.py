"""Volumes as minikube's provisioner makes them: one folder of the machine for each claim.

The folder is named after the claim, not the volume. So a claim that is recreated while its old
volume still exists gets the old folder, which is then deleted under it.
"""

from __future__ import annotations

import contextlib
import shutil
import threading
from pathlib import Path
from typing import Final

from tests.system.deploy.kubernetes.api import Api, Object

LOOK_S: Final = 0.5
CLASS: Final[Object] = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "metadata": {
        "name": "standard",
        "annotations": {"storageclass.kubernetes.io/is-default-class": "true"},
    },
    "provisioner": "k8s.io/minikube-hostpath",
}
VOLUMES: Final = "/api/v1/persistentvolumes"


class Provisioner:
    """Gives each claim a volume, and deletes released volumes."""

    def __init__(self, api: Api, folder: Path) -> None:
        self._api = api
        self._folder = folder
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        api.ask("POST", "/apis/storage.k8s.io/v1/storageclasses", CLASS)
        self._thread.start()

    def stop(self) -> None:
        """Stop provisioning, and keep the existing volumes."""
        self._ended.set()
        self._thread.join()

    def _run(self) -> None:
        while not self._ended.wait(LOOK_S):
            # After a conflict or a busy server, the next poll retries.
            with contextlib.suppress(OSError):
                self._look()

    def _look(self) -> None:
        known = {volume["metadata"]["name"]: volume for volume in self._api.items(VOLUMES)}
        for claim in self._api.items("/api/v1/persistentvolumeclaims"):
            name = f"pvc-{claim['metadata']['uid']}"
            if claim["status"].get("phase") == "Pending" and name not in known:
                self._provide(name, claim["metadata"], claim["spec"])
        for name, volume in known.items():
            is_released = volume["status"].get("phase") == "Released"
            if is_released and "deletionTimestamp" not in volume["metadata"]:
                shutil.rmtree(volume["spec"]["hostPath"]["path"], ignore_errors=True)
                self._api.ask("DELETE", f"{VOLUMES}/{name}")

    def _provide(self, name: str, claim: Object, wanted: Object) -> None:
        path = self._folder / claim["namespace"] / claim["name"]
        path.mkdir(parents=True, exist_ok=True)
        path.chmod(0o777)
        reference = {key: claim[key] for key in ("namespace", "name", "uid")}
        spec = {
            "accessModes": wanted["accessModes"],
            "capacity": wanted["resources"]["requests"],
            "claimRef": {"kind": "PersistentVolumeClaim", "apiVersion": "v1", **reference},
            "hostPath": {"path": str(path)},
            "persistentVolumeReclaimPolicy": "Delete",
            "storageClassName": CLASS["metadata"]["name"],
        }
        self._api.ask(
            "POST",
            VOLUMES,
            {
                "apiVersion": "v1",
                "kind": "PersistentVolume",
                "metadata": {
                    "name": name,
                    "annotations": {"pv.kubernetes.io/provisioned-by": CLASS["provisioner"]},
                },
                "spec": spec,
            },
        )
