"""Where Meridian is not AWS: every departure of its API, by name, with the reason.
The tests fail on a departure that is not listed and on one that is no more."""

# fmt: off

# Operations that are described and answer UnknownOperationException.
UNSERVED: dict[str, str] = {}

# Differences between AWS's model and the schema, in the words of api.differences.
MODEL: dict[str, str] = {
    r"KeyIdType: pattern is ^\p{ASCII}+$, not open":
        "The published model has no pattern for key IDs, but the live service enforces this one",
}

# Errors that AWS declares and no test produces, by operation and error; `*`
# means every operation that has no entry of its own.
UNPRODUCED: dict[tuple[str, str], str] = {
    ("*", "DependencyTimeoutException"):
        "Occurs only during a fault, when a region does not respond in time",
    ("*", "KMSInternalException"):
        "Occurs only after an internal failure, such as a disk error",
    ("CreateAlias", "InvalidAliasNameException"):
        "Parameter validation rejects such a name first, with ValidationException",
    ("CreateKey", "InvalidArnException"):
        "The request has no ARN parameter",
    **{
        (operation, "InvalidArnException"):
            "Aliases are accepted, and a malformed ARN gets NotFoundException"
        for operation in ("DescribeKey", "GetPublicKey")
    },
    **{
        (operation, "InvalidGrantTokenException"): "An invalid token in `GrantTokens` is ignored"
        for operation in (
            "CreateGrant", "Decapsulate", "Decrypt", "DeriveSharedSecret", "Encapsulate", "Encrypt",
            "GenerateDataKey", "GenerateDataKeyPair", "GenerateDataKeyPairWithoutPlaintext",
            "GenerateDataKeyWithoutPlaintext", "GenerateMac", "GetPublicKey", "ReEncrypt", "Sign",
            "Verify", "VerifyMac",
        )
    },
    ("PutKeyPolicy", "UnsupportedOperationException"):
        "A policy name other than `default` gets ValidationException",
    ("GetPublicKey", "DisabledException"):
        "The operation succeeds on a disabled key, as in AWS's key state table",
    ("EnableKey", "LimitExceededException"):
        "No quota limits the number of enabled keys",
    ("TagResource", "LimitExceededException"):
        "Too many tags get TagException",
    ("CreateGrant", "LimitExceededException"):
        "Needs 50,000 grants on one key; only a unit test creates that many",
    **{
        ("ConnectCustomKeyStore", error):
            "A simulated CloudHSM cluster does not change after its key store is created"
        for error in (
            "CloudHsmClusterInvalidConfigurationException", "CloudHsmClusterNotActiveException",
        )
    },
    ("CreateKey", "CloudHsmClusterInvalidConfigurationException"):
        "A simulated CloudHSM cluster does not change after its key store is created",
    **{
        (operation, error): "VPC endpoint services are not simulated, so any name is accepted"
        for operation in ("CreateCustomKeyStore", "UpdateCustomKeyStore")
        for error in (
            "XksProxyVpcEndpointServiceInvalidConfigurationException",
            "XksProxyVpcEndpointServiceNotFoundException",
        )
    },
    ("GetPublicKey", "InvalidKeyUsageException"):
        "The operation does not depend on the key usage",
    ("*", "KeyUnavailableException"):
        "A key whose custom key store is disconnected or unreachable gets KMSInvalidStateException",
}
