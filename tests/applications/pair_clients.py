"""boto3 and gRPC, with the interface of `pair_states.send_http`."""

import base64
import functools
import os

import boto3
import grpc
from botocore import xform_name
from botocore.exceptions import ClientError
from google.protobuf.json_format import MessageToDict

from grpc_client import aws_code
from schema import Schema


@functools.cache
def boto3_client(region):
    return boto3.client("kms", region_name=region)


def send_boto3(request, members):
    method = getattr(boto3_client(request.region), xform_name(request.operation))
    try:
        response = method(**members)
    except ClientError as error:
        return error.response["Error"]["Code"]
    del response["ResponseMetadata"]
    return {
        name: base64.b64encode(value).decode() if isinstance(value, bytes) else value
        for name, value in response.items()
    }


@functools.cache
def grpc_schema():
    return Schema(grpc.insecure_channel(os.environ["MERIDIAN_GRPC_TARGET"]))


def send_grpc(request, members):
    fields = renamed(members, xform_name)
    try:
        response = grpc_schema().call(request.operation, request.region, **fields)
    except grpc.RpcError as error:
        return aws_code(error)
    return renamed(MessageToDict(response, preserving_proto_field_name=True), aws_name)


def aws_name(field):
    return field.title().replace("_", "").replace("Aws", "AWS")


def renamed(value, rename):
    if isinstance(value, dict):
        return {rename(name): renamed(member, rename) for name, member in value.items()}
    if isinstance(value, list):
        return [renamed(it, rename) for it in value]
    return value
