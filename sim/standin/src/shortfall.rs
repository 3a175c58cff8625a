//! The requests that only a real queue, object store or provider can answer.

use serde::{Deserialize, Serialize};

use crate::body::Input;
use crate::message::Request;
use crate::notice::Omission;
use crate::operation::Operation;

/// The parameters with which S3 lists objects, uploads one in parts or deletes several.
const STORE_PARAMETERS: [&str; 6] =
    ["prefix", "delimiter", "versions", "uploads", "uploadId", "delete"];

/// The kind of server that a request needs. Watchers receive it as `Sight::Shown`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[doc(hidden)]
pub enum Shortfall {
    /// It asks for messages, which a stand-in never delivers.
    Queue,
    /// It does more than put, get, list or delete whole objects.
    ObjectStore,
    /// It needs the part of a provider that has this name.
    Provider(Omission, String),
}

impl Shortfall {
    pub fn of(request: &Request) -> Option<Self> {
        let input = Input::read(request).ok()?;
        let has_header = |name| request.header(name).is_some();
        let last = input.segment_from_end(0);
        // The protocols of SQS, Kinesis, Pub/Sub and Azure's queues.
        let name = Operation::of(&input, false).name;
        if matches!(name.rsplit('.').next(), Some("ReceiveMessage"))
            || name.ends_with("GetRecords") && has_header("X-Amz-Target")
            || last.ends_with(":pull") && input.segment_from_end(1) == "subscriptions"
            || request.method == "GET" && last == "messages" && has_header("X-Ms-Version")
        {
            return Some(Self::Queue);
        }
        let is_s3 =
            request.header("Authorization").is_some_and(|it| it.contains("/s3/aws4_request"));
        let needs_store = STORE_PARAMETERS.iter().any(|name| input.query.get(name).is_some())
            || has_header("X-Amz-Copy-Source")
            || has_header("Range");
        // The store answers the second version of a listing.
        let is_listing = input.query.get("list-type").is_some();
        (is_s3 && needs_store && !is_listing).then_some(Self::ObjectStore)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(line: &str, (name, value): (&str, &str)) -> Option<Shortfall> {
        let (method, target) = line.split_once(' ').unwrap();
        let headers = vec![(name.into(), value.into())];
        Shortfall::of(&Request {
            method: method.into(),
            target: target.into(),
            headers,
            body: Vec::new(),
        })
    }

    #[test]
    fn only_receiving_needs_a_queue() {
        let queue = Some(Shortfall::Queue);
        assert_eq!(of("POST /", ("X-Amz-Target", "AmazonSQS.ReceiveMessage")), queue);
        assert_eq!(of("POST /?Action=ReceiveMessage", ("", "")), queue);
        assert_eq!(of("POST /v1/projects/a/subscriptions/b:pull", ("", "")), queue);
        assert_eq!(of("POST /", ("X-Amz-Target", "AmazonSQS.SendMessage")), None);
        assert_eq!(of("GET /v1/messages", ("", "")), None);
    }

    #[test]
    fn a_whole_object_needs_no_store() {
        let signed = ("Authorization", "AWS4-HMAC-SHA256 Credential=a/20260101/eu/s3/aws4_request");
        assert_eq!(of("GET /bucket?prefix=a", signed), Some(Shortfall::ObjectStore));
        assert_eq!(of("GET /bucket?list-type=2&prefix=a", signed), None);
        assert_eq!(of("POST /bucket/a?uploads", signed), Some(Shortfall::ObjectStore));
        assert_eq!(of("PUT /bucket/a", signed), None);
        assert_eq!(of("GET /users?prefix=a", ("Authorization", "Bearer a")), None);
    }
}
