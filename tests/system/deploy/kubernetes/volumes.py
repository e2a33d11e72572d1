"""Volumes as minikube's provisioner makes them: one folder of the machine for each claim.

The folder is named after the claim, not the volume. So a claim that is recreated while its old
volume still exists gets the old folder, which is then deleted under it. The folder exists
on the first machine only, and after a restart the provisioner no longer deletes its older volumes.

For the procedures of a site with several machines, the provisioner can use a shared disk instead.
"""

import contextlib
import shutil
import threading
import time
import uuid
from pathlib import Path
from typing import Final

from tests.system.deploy.kubernetes.api import Api, Object
from tests.system.deploy.kubernetes.cluster import LOCAL_VOLUMES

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
MADE_BY: Final = "hostPathProvisionerIdentity"


class Provisioner:
    """Gives each claim a volume, and deletes released volumes."""

    def __init__(self, api: Api, folder: Path) -> None:
        """``folder``: that of the cluster."""
        self._api = api
        self._folder = self.local_folder = folder / LOCAL_VOLUMES
        self._shared_folder = folder / "shared-volumes"
        self._identity = str(uuid.uuid4())
        api.ask("POST", "/apis/storage.k8s.io/v1/storageclasses", CLASS)
        threading.Thread(target=self._run, daemon=True).start()

    def restart(self) -> None:
        """Take a new identity, and so disown the existing volumes."""
        self._identity = str(uuid.uuid4())

    def use_shared_disk(self) -> None:
        """Put new volumes on a disk that every machine has."""
        self._folder = self._shared_folder

    def _run(self) -> None:
        while True:
            time.sleep(LOOK_S)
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
            is_own = volume["metadata"]["annotations"][MADE_BY] == self._identity
            if is_released and is_own and "deletionTimestamp" not in volume["metadata"]:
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
                    "annotations": {
                        "pv.kubernetes.io/provisioned-by": CLASS["provisioner"],
                        MADE_BY: self._identity,
                    },
                },
                "spec": spec,
            },
        )
