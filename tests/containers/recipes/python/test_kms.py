"""Meridian with Testcontainers for Python: pip install testcontainers boto3 pytest"""

import boto3
from testcontainers.community.localstack import LocalStackContainer
from testcontainers.core.container import DockerContainer
from testcontainers.core.wait_strategies import HttpWaitStrategy


def test_a_replica_decrypts():
    container = DockerContainer("meridian").with_exposed_ports(4599)
    with container.waiting_for(HttpWaitStrategy(4599, "/health")):
        endpoint = f"http://{container.get_container_host_ip()}:{container.get_exposed_port(4599)}"
        session = boto3.Session(aws_access_key_id="test", aws_secret_access_key="test")
        us = session.client("kms", "us-east-1", endpoint_url=endpoint)
        eu = session.client("kms", "eu-west-1", endpoint_url=endpoint)

        key = us.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
        us.replicate_key(KeyId=key, ReplicaRegion="eu-west-1")
        ciphertext = us.encrypt(KeyId=key, Plaintext=b"hello")["CiphertextBlob"]
        assert eu.decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"hello"


def test_in_place_of_localstack():
    with LocalStackContainer("meridian-localstack:latest").with_services("kms") as localstack:
        key = localstack.get_client("kms").create_key()["KeyMetadata"]["KeyId"]
        assert key in localstack.exec(["awslocal", "kms", "list-keys"]).output.decode()
