//! Has one planted mistake: it uses a new alias at once.

use std::io::{Read, Write};
use std::net::TcpStream;

/// Sends an unsigned request, which saves compiling the SDK.
pub fn call(operation: &str, body: &str) -> Result<String, String> {
    let endpoint = std::env::var("AWS_ENDPOINT_URL_KMS").expect("an endpoint");
    let (_, address) = endpoint.split_once("//").expect("a URL");
    let mut stream = TcpStream::connect(address).expect("a cluster");
    let request = format!(
        "POST / HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\
         X-Amz-Target: TrentService.{operation}\r\nContent-Type: application/x-amz-json-1.1\r\n\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut response = String::new();
    stream.write_all(request.as_bytes()).expect("a request");
    stream.read_to_string(&mut response).expect("a response");
    let (head, body) = response.split_once("\r\n\r\n").expect("a body");
    match head.starts_with("HTTP/1.1 200") {
        true => Ok(body.to_owned()),
        false => Err(body.to_owned()),
    }
}

/// Makes a key with an alias, and encrypts under the alias.
pub fn seal(alias: &str) -> Result<String, String> {
    let created = call("CreateKey", "{}")?;
    let (_, rest) = created.split_once(r#""KeyId":""#).expect("a key");
    let key = rest.split('"').next().unwrap_or_default();
    let request = format!(r#"{{"AliasName": "{alias}", "TargetKeyId": "{key}"}}"#);
    call("CreateAlias", &request)?;
    let request = format!(r#"{{"KeyId": "{alias}", "Plaintext": "b3JkZXI="}}"#);
    call("Encrypt", &request)
}

#[cfg(test)]
mod tests {
    #[test]
    fn lists() {
        super::call("ListKeys", "{}").unwrap();
    }

    #[test]
    fn seals() {
        super::seal("alias/orders").unwrap();
    }
}
