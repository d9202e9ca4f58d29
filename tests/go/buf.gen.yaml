# `buf generate` writes the Go package gen/meridian/v1.
version: v2
inputs:
  - directory: ../../proto
    paths: [../../proto/meridian/v1]
plugins:
  - local: [go, tool, protoc-gen-go]
    out: gen
  - local: [go, tool, protoc-gen-go-grpc]
    out: gen
