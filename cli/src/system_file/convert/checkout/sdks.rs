//! Stand-ins for the outside APIs whose SDKs are among the dependencies.

use super::super::preset::{Kind, Preset};
use super::super::system::System;
use super::application::{Application, Process};

struct Sdk {
    /// The name of the host, and a word in the names of its variables.
    name: &'static str,
    kind: Kind,
    packages: &'static [&'static str],
    aliases: &'static [&'static str],
    /// The variable that the SDK reads by itself.
    variable: Option<&'static str>,
    /// Some SDKs check the start of a key.
    key_prefix: &'static str,
    idempotency_header: Option<&'static str>,
}

const fn http(
    name: &'static str,
    packages: &'static [&'static str],
    aliases: &'static [&'static str],
) -> Sdk {
    Sdk {
        name,
        kind: Kind::Http,
        packages,
        aliases,
        variable: None,
        key_prefix: "",
        idempotency_header: None,
    }
}

const SDKS: [Sdk; 10] = [
    Sdk {
        kind: Kind::Stripe,
        key_prefix: "sk_test_",
        ..http("stripe", &["stripe", "dj-stripe", "async-stripe"], &[])
    },
    Sdk {
        kind: Kind::Model,
        variable: Some("OPENAI_API_KEY"),
        ..http(
            "openai",
            &[
                "openai",
                "openai-agents",
                "langchain-openai",
                "@ai-sdk/openai",
                "@langchain/openai",
                "ruby-openai",
                "async-openai",
            ],
            &[],
        )
    },
    Sdk {
        kind: Kind::Model,
        variable: Some("ANTHROPIC_API_KEY"),
        ..http(
            "anthropic",
            &["anthropic", "langchain-anthropic", "@anthropic-ai/sdk", "@ai-sdk/anthropic"],
            &[],
        )
    },
    http("twilio", &["twilio", "twilio-ruby"], &["api.twilio.com"]),
    Sdk {
        key_prefix: "SG.",
        ..http("sendgrid", &["sendgrid", "@sendgrid/mail", "sendgrid-ruby"], &["api.sendgrid.com"])
    },
    Sdk {
        idempotency_header: Some("Idempotency-Key"),
        ..http("resend", &["resend", "resend-rs"], &["api.resend.com"])
    },
    http("postmark", &["postmark", "postmarker", "postmark-rails"], &["api.postmarkapp.com"]),
    http(
        "mailgun",
        &["mailgun", "mailgun.js", "mailgun-ruby"],
        &["api.mailgun.net", "api.eu.mailgun.net"],
    ),
    http(
        "slack",
        &[
            "slack-sdk",
            "slack-bolt",
            "@slack/web-api",
            "@slack/bolt",
            "@slack/webhook",
            "slack-ruby-client",
        ],
        &["slack.com", "hooks.slack.com"],
    ),
    http("github", &["pygithub", "octokit", "@octokit/rest", "octocrab"], &["api.github.com"]),
];

/// The clients of servers that have neither a preset nor a stand-in.
const OTHER_CLIENTS: [&str; 17] = [
    "pymongo",
    "mongoose",
    "mongodb",
    "pika",
    "amqplib",
    "bunny",
    "kafkajs",
    "confluent-kafka",
    "elasticsearch",
    "lapin",
    "rdkafka",
    "async-nats",
    "aws-sdk-sqs",
    "boto3",
    "aws-sdk-s3",
    "@aws-sdk/client-s3",
    "@aws-sdk/client-sqs",
];

pub(super) fn connect(process: &mut Process, application: &Application, system: &mut System) {
    for sdk in &SDKS {
        let Some(package) = application.manifest.first_of(sdk.packages) else { continue };
        add_host(sdk, package, system);
        let mut names = process.variable_names(application);
        names.retain(|name| name.split('_').any(|word| word.eq_ignore_ascii_case(sdk.name)));
        names.extend(sdk.variable.map(String::from));
        // A real key is replaced too, because a stand-in needs none.
        for name in names {
            let prefix = match name.rsplit('_').next() {
                Some("SECRET" | "KEY") if name.contains("WEBHOOK") => "whsec_",
                Some("KEY") if name.contains("PUBLI") => "pk_test_",
                Some("KEY" | "TOKEN" | "SECRET") => sdk.key_prefix,
                Some("SID") => "AC",
                _ => continue,
            };
            process.set(&name, &format!("{prefix}dummy"));
        }
    }
    let others: Vec<_> =
        OTHER_CLIENTS.into_iter().filter(|name| application.manifest.has(name)).collect();
    let note =
        format!("These packages may need a server that has no preset: {}", others.join(", "));
    if !others.is_empty() {
        system.note(note);
    }
}

fn add_host(sdk: &Sdk, package: &str, system: &mut System) {
    let aliases: Vec<_> =
        sdk.aliases.iter().map(|alias| ("aliases", (*alias).to_owned())).collect();
    let mut same_kind = system
        .services
        .iter()
        .filter(|service| service.preset().is_some_and(|preset| preset.kind == sdk.kind));
    if same_kind.any(|service| service.aliases == aliases) {
        return;
    }
    let name = if sdk.kind == Kind::Model { "model" } else { sdk.name };
    let preset = Preset { idempotency_header: sdk.idempotency_header, ..Preset::new(sdk.kind) };
    let service = system.add_preset(name, preset, &format!("the package {package}"));
    service.aliases = aliases;
    if sdk.kind == Kind::Stripe {
        service.guess(
            "no webhooks; otherwise add webhooks = { url = \"http://HOST:PORT/PATH\", secret = \"whsec_dummy\" }".into(),
        );
    }
}
