//! Signatures against their providers' published examples, and the attempts at an event.

use serde_json::json;

use super::signature::Signed;
use super::{Miss, WebhookEvent, WebhookStyle, Webhooks};

fn signature(style: WebhookStyle, secret: &str, signed: &Signed<'_>) -> String {
    signed.headers(style, secret).remove(0).1
}

#[test]
fn github_signs_as_in_its_documentation() {
    let signed = Signed { url: "", id: "", unix_s: 0, body: "Hello, World!" };
    assert_eq!(
        signature(WebhookStyle::GitHub, "It's a Secret to Everybody", &signed),
        "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
    );
}

#[test]
fn standard_webhooks_sign_as_in_their_libraries_tests() {
    let id = "msg_p5jXN8AQM9LWM0D4loKWxJek";
    let signed = Signed { url: "", id, unix_s: 1_614_265_330, body: r#"{"test": 2432232314}"# };
    assert_eq!(
        signature(WebhookStyle::Standard, "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", &signed),
        "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
    );
}

#[test]
fn twilio_signs_as_in_its_documentation() {
    let url = "https://mycompany.com/myapp.php?foo=1&bar=2";
    let body = "To=%2B18005551212&CallSid=CA1234567890ABCDE&Caller=%2B14158675309&Digits=1234&From=%2B14158675309";
    let signed = Signed { url, id: "", unix_s: 0, body };
    assert_eq!(signature(WebhookStyle::Twilio, "12345", &signed), "RSOYDt4T1cUTdK1PDd93/VVr8B8=");
}

#[test]
fn a_retry_has_the_same_event_and_a_new_signature() {
    let endpoint = Webhooks::new("http://web:8000/hooks?team=7").unwrap();
    let endpoint = endpoint.style(WebhookStyle::Slack).secret("dummy").unwrap();
    let event = WebhookEvent::of_route(7, json!({ "type": "a\r\nb" }));
    let attempt =
        |misses, unix_s| String::from_utf8(endpoint.request(&event, misses, unix_s)).unwrap();
    let [first, second] = [attempt(&[], 1), attempt(&[Miss::TimedOut], 2)];
    let line =
        |text: &str| text.lines().find(|line| line.starts_with("X-Slack-Sig")).unwrap().to_owned();
    assert!(first.starts_with("POST /hooks?team=7 HTTP/1.1\r\nHost: web:8000\r\n"));
    assert!(!first.contains("Retry") && second.contains("X-Slack-Retry-Reason: http_timeout"));
    assert_ne!(line(&first), line(&second));
    assert_eq!(first.lines().last(), second.lines().last());
    assert!(first.contains(r#""event_id":"evt_7""#));
}

#[test]
fn each_provider_retries_for_as_long_as_it_says() {
    let retries = |style: WebhookStyle, miss| {
        let endpoint = Webhooks::new("http://web/").unwrap().style(style);
        let waits = (1..).map_while(|count| endpoint.retry_after(&vec![miss; count]));
        let waits: Vec<_> = waits.map(|wait| wait.as_secs()).collect();
        (waits.len(), waits.iter().sum::<u64>() / 60)
    };
    assert_eq!(retries(WebhookStyle::GitHub, Miss::Unreachable), (0, 0));
    assert_eq!(retries(WebhookStyle::Twilio, Miss::Unreachable), (1, 0));
    assert_eq!(retries(WebhookStyle::Twilio, Miss::Status(500)), (0, 0));
    assert_eq!(retries(WebhookStyle::Slack, Miss::TimedOut), (3, 6));
    assert_eq!(retries(WebhookStyle::Shopify, Miss::Dropped), (8, 4 * 60));
    assert_eq!(retries(WebhookStyle::Stripe, Miss::Status(404)).1 / 60, 71);
}

#[test]
fn an_error_quotes_no_part_of_the_url() {
    for url in [
        "https://ann:dummy@web/hooks?token=dummy",
        "http://ann:dummy@web:8000/hooks",
        "http://web:99999/hooks/dummy",
        "http://ann:dummy word@web/",
    ] {
        let error = Webhooks::new(url).unwrap_err().to_string();
        assert!(error.contains("URL") && !error.contains("dummy"), "{error}");
    }
}

#[test]
fn twilio_retries_as_the_fragment_says() {
    let twilio = |fragment| {
        Webhooks::new(&format!("http://web/#{fragment}")).unwrap().style(WebhookStyle::Twilio)
    };
    let retry_count = |miss| {
        (1..9).map_while(|count| twilio("rc=3&rp=5xx").retry_after(&vec![miss; count])).count()
    };
    assert_eq!(
        [Miss::Status(500), Miss::Status(404), Miss::Unreachable].map(retry_count),
        [3, 0, 0]
    );
    assert!(twilio("rp=ct,rt").repeats() && !twilio("").repeats());
    assert!(twilio("rc=6&rt=100&rp=all").ignored_overrides().eq(["rc", "rt"]));
}

#[test]
fn an_endpoint_subscribes_by_the_providers_own_name() {
    let slack = json!({ "type": "event_callback", "event": { "type": "paid" } });
    for body in [slack, json!({ "event_type": "paid" })] {
        let event = WebhookEvent::of_route(1, body);
        let gets = |kind| Webhooks::new("http://web/").unwrap().event(kind).subscribes_to(&event);
        assert_eq!(["paid", &event.kind, "*", "piad"].map(gets), [true, true, true, false]);
    }
}

#[test]
fn a_retry_of_shopify_has_the_time_of_the_change() {
    let mut event = WebhookEvent::of_route(1, json!({}));
    event.stamp(60, std::time::Duration::from_millis(7_250));
    let endpoint = Webhooks::new("http://web/").unwrap().style(WebhookStyle::Shopify);
    let retry = String::from_utf8(endpoint.request(&event, &[Miss::Dropped], 999)).unwrap();
    assert!(retry.contains("X-Shopify-Triggered-At: 1970-01-01T00:01:00.250000000Z"), "{retry}");
}
