//! The server's side of one SMTP connection (RFC 5321). It accepts any login, and keeps none.

use holdover_wire::smtp::END_OF_MESSAGE;

use super::mail::Mail;

/// The limit of common providers.
const MESSAGE_BYTES_MAX: usize = 25 << 20;

/// An OAuth token makes the longest command.
const COMMAND_BYTES_MAX: usize = 16 << 10;

const RECIPIENTS_MAX: usize = 1_000;

const OK: &str = "250 2.0.0 OK";
const LOGGED_IN: &str = "235 2.7.0 Authentication successful";
const TOO_LARGE: &str = "552 5.3.4 A message has at most 25 MiB";

/// "Username:" and "Password:" in Base64.
const ASK_NAME: &str = "334 VXNlcm5hbWU6";
const ASK_PASSWORD: &str = "334 UGFzc3dvcmQ6";

/// What the server does after a line.
#[doc(hidden)]
pub enum SmtpStep {
    Reply(String),
    /// It replies, and closes the connection.
    Close(String),
    Accept(Mail),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Awaited {
    Command,
    LoginName,
    /// The last line of a login.
    Secret,
    Message,
}

#[doc(hidden)]
pub struct SmtpSession {
    offers_tls: bool,
    awaited: Awaited,
    line: Vec<u8>,
    /// Exists from `MAIL FROM` on.
    mail: Option<Mail>,
}

impl SmtpSession {
    pub const GREETING: &str = "220 stand-in ESMTP\r\n";

    /// The simulated network does the handshake after `STARTTLS`, so the session sees only plaintext.
    pub fn new(offers_tls: bool) -> Self {
        Self { offers_tls, awaited: Awaited::Command, line: Vec::new(), mail: None }
    }

    /// Consumes `input` up to the end of its first line.
    pub fn read(&mut self, input: &mut &[u8]) -> Option<SmtpStep> {
        let end = memchr::memchr(b'\n', input);
        let (piece, rest) = input.split_at(end.map_or(input.len(), |at| at + 1));
        *input = rest;
        let is_message = self.awaited == Awaited::Message;
        let most = if is_message { MESSAGE_BYTES_MAX } else { COMMAND_BYTES_MAX };
        let room = (most + 1).saturating_sub(self.line.len());
        self.line.extend(&piece[..piece.len().min(room)]);
        end?;
        let line = std::mem::take(&mut self.line);
        if is_message {
            return self.message_line(&line);
        }
        if line.len() > most {
            return Some(SmtpStep::Close("500 5.5.2 The line is too long\r\n".into()));
        }
        let line = String::from_utf8_lossy(&line);
        let line = line.trim();
        Some(match std::mem::replace(&mut self.awaited, Awaited::Command) {
            Awaited::LoginName | Awaited::Secret if line == "*" => reply("501 5.7.0 Cancelled"),
            Awaited::LoginName => self.prompt(Awaited::Secret, ASK_PASSWORD),
            Awaited::Secret => reply(LOGGED_IN),
            Awaited::Command | Awaited::Message => self.command(line),
        })
    }

    fn prompt(&mut self, awaited: Awaited, text: &str) -> SmtpStep {
        self.awaited = awaited;
        reply(text)
    }

    fn message_line(&mut self, line: &[u8]) -> Option<SmtpStep> {
        if line == END_OF_MESSAGE {
            self.awaited = Awaited::Command;
            let mail = self.mail.take()?;
            let is_too_large = mail.data.len() > MESSAGE_BYTES_MAX;
            return Some(if is_too_large { reply(TOO_LARGE) } else { SmtpStep::Accept(mail) });
        }
        let data = &mut self.mail.as_mut()?.data;
        if data.len() <= MESSAGE_BYTES_MAX {
            // The client doubles a leading dot.
            data.extend(line.strip_prefix(b".").unwrap_or(line));
        }
        None
    }

    fn command(&mut self, line: &str) -> SmtpStep {
        let (verb, argument) = line.split_once(' ').unwrap_or((line, ""));
        match &*verb.to_ascii_uppercase() {
            "EHLO" => {
                self.mail = None;
                let tls = if self.offers_tls { "250-STARTTLS\r\n" } else { "" };
                reply(&format!(
                    "250-stand-in\r\n250-PIPELINING\r\n250-SIZE {MESSAGE_BYTES_MAX}\r\n250-8BITMIME\r\n\
                     250-SMTPUTF8\r\n250-ENHANCEDSTATUSCODES\r\n{tls}250 AUTH PLAIN LOGIN XOAUTH2"
                ))
            }
            "HELO" | "RSET" => {
                self.mail = None;
                reply(OK)
            }
            "STARTTLS" if self.offers_tls => {
                self.offers_tls = false;
                self.mail = None;
                reply("220 2.0.0 Ready to start TLS")
            }
            "AUTH" => self.log_in(argument),
            "MAIL" => self.start_mail(argument),
            "RCPT" => self.add_recipient(argument),
            "DATA" if self.mail.as_ref().is_some_and(|mail| !mail.recipients.is_empty()) => {
                self.prompt(Awaited::Message, "354 End the message with a dot on a line of its own")
            }
            "DATA" => reply("503 5.5.1 Send RCPT TO first"),
            "NOOP" => reply(OK),
            "VRFY" => reply("252 2.0.0 Any address is accepted"),
            "QUIT" => SmtpStep::Close("221 2.0.0 Bye\r\n".into()),
            _ => reply("502 5.5.1 The stand-in does not offer this command"),
        }
    }

    fn log_in(&mut self, argument: &str) -> SmtpStep {
        let mut words = argument.split_whitespace();
        let mechanism = words.next().unwrap_or_default().to_ascii_uppercase();
        match (&*mechanism, words.next()) {
            ("LOGIN", None) => self.prompt(Awaited::LoginName, ASK_NAME),
            ("LOGIN", Some(_)) => self.prompt(Awaited::Secret, ASK_PASSWORD),
            ("PLAIN" | "XOAUTH2", None) => self.prompt(Awaited::Secret, "334 "),
            ("PLAIN" | "XOAUTH2", Some(_)) => reply(LOGGED_IN),
            _ => reply("504 5.5.4 Use PLAIN, LOGIN or XOAUTH2"),
        }
    }

    fn start_mail(&mut self, argument: &str) -> SmtpStep {
        let Some((sender, options)) = path(argument, "FROM") else {
            return reply("501 5.5.4 Expected MAIL FROM:<address>");
        };
        let options = options.to_ascii_uppercase();
        let size =
            options.split(' ').find_map(|it| it.strip_prefix("SIZE=")?.parse::<usize>().ok());
        if self.mail.is_some() {
            reply("503 5.5.1 A message has been started; send RSET first")
        } else if size > Some(MESSAGE_BYTES_MAX) {
            reply(TOO_LARGE)
        } else {
            self.mail = Some(Mail { sender: sender.into(), ..Mail::default() });
            reply(OK)
        }
    }

    fn add_recipient(&mut self, argument: &str) -> SmtpStep {
        let Some(mail) = &mut self.mail else { return reply("503 5.5.1 Send MAIL FROM first") };
        match path(argument, "TO") {
            None | Some(("", _)) => reply("501 5.5.4 Expected RCPT TO:<address>"),
            Some(_) if mail.recipients.len() == RECIPIENTS_MAX => {
                reply("452 4.5.3 Too many recipients")
            }
            Some((recipient, _)) => {
                mail.recipients.push(recipient.into());
                reply(OK)
            }
        }
    }
}

fn reply(text: &str) -> SmtpStep {
    SmtpStep::Reply(format!("{text}\r\n"))
}

/// The address and the options of an argument such as `FROM:<ann@example.com> SIZE=7`.
fn path<'a>(argument: &'a str, keyword: &str) -> Option<(&'a str, &'a str)> {
    let (own, rest) = argument.split_once(':')?;
    if !own.trim().eq_ignore_ascii_case(keyword) {
        return None;
    }
    let rest = rest.trim_start();
    match rest.strip_prefix('<') {
        Some(rest) => rest.split_once('>'),
        None => Some(rest.split_once(' ').unwrap_or((rest, ""))),
    }
}
