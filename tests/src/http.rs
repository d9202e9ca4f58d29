//! One HTTP request to a node, such as for `/metrics`.

use std::io;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Status code and body of `GET path`.
pub(crate) async fn get(address: &str, path: &str) -> io::Result<(u16, String)> {
    send(address, &format!("GET {path}"), "", "").await
}

/// Status code and body of the response. Each line of `headers` ends with CRLF.
pub(crate) async fn send(
    address: &str,
    method_and_path: &str,
    headers: &str,
    body: &str,
) -> io::Result<(u16, String)> {
    let mut stream = TcpStream::connect(address).await?;
    let headers = format!(
        "Host: {address}\r\nContent-Length: {}\r\n{headers}",
        body.len()
    );
    let request = format!("{method_and_path} HTTP/1.0\r\n{headers}\r\n{body}");
    stream.write_all(request.as_bytes()).await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    let malformed = || io::Error::new(io::ErrorKind::InvalidData, "not an answer in HTTP");
    let (head, body) = answer.split_once("\r\n\r\n").ok_or_else(malformed)?;
    let code = head.split(' ').nth(1).and_then(|code| code.parse().ok());
    Ok((code.ok_or_else(malformed)?, body.to_owned()))
}
