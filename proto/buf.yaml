# The rules of `buf lint` and `buf breaking` for these schemas.
version: v2
lint:
  use: [STANDARD, COMMENTS]
  # Only nodes speak it: nobody generates a client.
  ignore: [meridian/node]
  except:
    # A service is named after what it serves, such as KeyManagement.
    - SERVICE_SUFFIX
    # An answer that is a thing has its name, such as Verdict.
    - RPC_RESPONSE_STANDARD_NAME
    # Every enum is in a message, which keeps its values apart from others, and people write the
    # values in scenarios and requests.
    - ENUM_VALUE_PREFIX
    # Where there is a default, it is the first value.
    - ENUM_ZERO_VALUE_SUFFIX
  ignore_only:
    # Several methods return the active faults, the members of a region, or logged requests.
    RPC_REQUEST_RESPONSE_UNIQUE: [meridian/v1/chaos.proto, meridian/v1/control.proto]
    # The values are AWS's own, and AWS's documentation describes them.
    ENUM_VALUE_UPPER_SNAKE_CASE: [meridian/v1/values.proto]
    COMMENT_ENUM: [meridian/v1/values.proto]
    COMMENT_ENUM_VALUE: [meridian/v1/values.proto]
breaking:
  use: [FILE]
