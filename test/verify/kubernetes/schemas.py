"""Validates the manifests on stdin strictly, and prints them as JSON. The argument is the CRD of ServiceMonitor."""
import json
import sys

import jsonschema
import kubernetes_validate
import yaml

# The oldest version that the chart accepts, and the newest.
VERSIONS = ["1.29", "1.37"]


def strict(schema):
    """Kubernetes drops or rejects the fields that a CRD does not name."""
    if "properties" in schema:
        schema.setdefault("additionalProperties", False)
        for each in schema["properties"].values():
            strict(each)
    if "items" in schema:
        strict(schema["items"])
    return schema


# The CRD has a bare "=", which is text to Kubernetes.
yaml.SafeLoader.add_constructor("tag:yaml.org,2002:value", yaml.SafeLoader.construct_scalar)
manifests = [each for each in yaml.safe_load_all(sys.stdin) if each]
for manifest in manifests:
    if manifest["kind"] == "ServiceMonitor":
        with open(sys.argv[1]) as file:
            versions = yaml.safe_load(file)["spec"]["versions"]
        (version,) = [each for each in versions if manifest["apiVersion"] == "monitoring.coreos.com/" + each["name"]]
        jsonschema.Draft4Validator(strict(version["schema"]["openAPIV3Schema"])).validate(manifest)
    else:
        for version in VERSIONS:
            kubernetes_validate.validate(manifest, version, strict=True)
json.dump(manifests, sys.stdout)
