"""PyMongo, unmodified: fields that the client encrypts, with a data key under a key of
Meridian. It speaks HTTPS only."""

from contextlib import contextmanager

import pytest
from bson import encode
from bson.codec_options import CodecOptions
from bson.raw_bson import RawBSONDocument
from pymongo.encryption import Algorithm, ClientEncryption

from cluster import ACCOUNT, EU, US
from key_set import KeySet

pytestmark = pytest.mark.slow


class MongoClient:
    """Keeps one data key, as the collection of a server would. PyMongo accepts it for its name."""

    def __init__(self, document: RawBSONDocument | None = None) -> None:
        self.document = document

    def __getitem__(self, _database_or_collection: str) -> "MongoClient":
        return self

    def with_options(self, **_options) -> "MongoClient":
        return self

    def insert_one(self, document: RawBSONDocument) -> None:
        self.document = document

    @contextmanager
    def find(self, _filter):
        yield [self.document]


def test_a_field_is_read_in_every_region_after_a_rotation(encrypted, printed):
    keys = KeySet(encrypted, US, EU)

    def master_key(region: str) -> dict:
        return {"region": region, "key": keys.arn(region), "endpoint": encrypted.address}

    def client(vault: MongoClient) -> ClientEncryption:
        return ClientEncryption(
            kms_providers={"aws": {"accessKeyId": ACCOUNT, "secretAccessKey": "any-secret"}},
            key_vault_namespace="encryption.keys",
            key_vault_client=vault,
            codec_options=CodecOptions(),
            kms_tls_options={"aws": {"tlsCAFile": printed["AWS_CA_BUNDLE"]}},
        )

    def written() -> tuple[RawBSONDocument, bytes]:
        """A new data key, and a field that is encrypted with it."""
        vault = MongoClient()
        with client(vault) as writer:
            data_key = writer.create_data_key("aws", master_key(US))
            algorithm = Algorithm.AEAD_AES_256_CBC_HMAC_SHA_512_Random
            return vault.document, writer.encrypt("a secret", algorithm, key_id=data_key)

    before = written()
    keys.rotate_to_new_material()
    for document, field in (before, written()):
        for region in (US, EU):
            # The document says which region the driver asks.
            there = encode({**document, "masterKey": {"provider": "aws", **master_key(region)}})
            with client(MongoClient(RawBSONDocument(there))) as reader:
                assert reader.decrypt(field) == "a secret"
