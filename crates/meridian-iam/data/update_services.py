"""Writes services.txt from the installed botocore and from AWS's managed policies."""

import re
from pathlib import Path

from botocore.loaders import Loader  # type: ignore[import-untyped]

HERE = Path(__file__).parent
POLICIES = HERE / "../../meridian-kms/data/aws_managed_policies.txt"
# Service principals that neither source has.
OTHERS = {"billingreports", "cloudwatch", "costalerts", "edgelambda", "macie", "vpc-flow-logs"}


def main() -> None:
    loader = Loader()
    names = OTHERS | set(re.findall(r"([a-z][a-z0-9-]*)\.amazonaws\.com", POLICIES.read_text()))
    for service in loader.list_available_services("service-2"):
        metadata = loader.load_service_model(service, "service-2")["metadata"]
        names.add(metadata.get("signingName", metadata["endpointPrefix"]).lower())
    (HERE / "services.txt").write_text("".join(f"{name}\n" for name in sorted(names)))


if __name__ == "__main__":
    main()
