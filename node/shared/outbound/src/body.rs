//! Reads another system's answer up to a limit, so that the system cannot use up this process's memory.

use reqwest::Response;

/// Why the body of an answer was not read. It does not quote the address, which may have a secret.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    #[error("the answer has more than {bytes_max} bytes")]
    TooLong { bytes_max: usize },
    #[error(transparent)]
    Interrupted(reqwest::Error),
}

/// Replaces [`Response::bytes`], and stops as soon as the body has more than `bytes_max` bytes.
pub async fn read_body(mut response: Response, bytes_max: usize) -> Result<Vec<u8>, BodyError> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| BodyError::Interrupted(error.without_url()))? {
        if body.len() + chunk.len() > bytes_max {
            return Err(BodyError::TooLong { bytes_max });
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_body_may_be_as_long_as_the_limit_and_no_longer() {
        let answer = || Response::from(http::Response::new("four"));
        assert_eq!(read_body(answer(), 4).await.unwrap(), b"four");
        assert!(matches!(read_body(answer(), 3).await, Err(BodyError::TooLong { bytes_max: 3 })));
    }
}
