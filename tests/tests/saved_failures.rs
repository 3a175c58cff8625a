//! A saved failure after its system has been edited: it still fails, is fixed, or is stale.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use holdover::fault::{Fault, FaultKind, PlannedFault, Trigger};
use holdover::net::{TcpListener, TcpStream};
use holdover::plan::{Plan, SavedPlan};
use holdover::report::{Page, terminal};
use holdover::rule::{Rule, holds};
use holdover::search::quiet;
use holdover::system::{AnySystem, Environment};
use holdover::time::{sleep, timeout};
use holdover_harness::sweep::{Corpus, PlanStatus, Replayed, Shown, Sweep, replay, save};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

#[derive(Debug, serde::Serialize)]
struct Charged(String);

/// A shop that retries each request until the bank responds.
#[derive(Clone, Copy)]
struct Shop {
    /// The requests, of which those that start with `charge` are not idempotent.
    requests: &'static [&'static str],
    uses_http: bool,
    deduplicates: bool,
    rule: &'static str,
    timeout_s: u64,
    bank: &'static str,
}

const BROKEN: Shop = Shop {
    requests: &["login", "charge", "logout"],
    uses_http: true,
    deduplicates: false,
    rule: "charged-once",
    timeout_s: 1,
    bank: "bank-1",
};

const LONGER: &[&str] = &["status", "login", "rates", "limits", "charge", "logout"];

impl Shop {
    fn system(self) -> AnySystem {
        let system = holdover::system("shop", move |world| {
            world.host("bank-1", move || self.serve());
            world.host("bank-2", move || self.serve());
            world.client("shop", move || async move {
                for request in self.requests {
                    let limit = Duration::from_secs(self.timeout_s);
                    while !matches!(timeout(limit, self.send(request)).await, Ok(Ok(_))) {
                        sleep(Duration::from_millis(10)).await;
                    }
                }
            });
        });
        let once = move || {
            Rule::new(self.rule, "A charge is made once.", BTreeSet::new()).on(
                |seen, Charged(what): &Charged| holds(seen.insert(what.clone()), || "twice".into()),
            )
        };
        let faults = Environment::default().only([FaultKind::LoseResponse, FaultKind::Freeze]);
        system.rule(once).environment(faults).into()
    }

    async fn send(self, request: &str) -> io::Result<u8> {
        let mut stream = TcpStream::connect((self.bank, 80)).await?;
        let text = if self.uses_http {
            format!("POST /{request} HTTP/1.1\r\n\r\n")
        } else {
            request.into()
        };
        stream.write_all(text.as_bytes()).await?;
        stream.read_u8().await
    }

    async fn serve(self) {
        let (listener, mut seen) =
            (TcpListener::bind("0.0.0.0:80").await.unwrap(), BTreeSet::new());
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut bytes = [0; 100];
            let Ok(length) = stream.read(&mut bytes).await else { continue };
            let request = String::from_utf8_lossy(&bytes[..length]).into_owned();
            if request.contains("charge") && (seen.insert(request.clone()) || !self.deduplicates) {
                holdover::emit(Charged(request));
            }
            let _ = stream.write_u8(1).await;
        }
    }

    /// A plan with this fault before the bank's response to the charge.
    fn plan(self, fault: Fault) -> Plan {
        let trigger = Trigger::BeforePacket { from: "bank-1".into(), to: "shop".into(), nth: 2 };
        Plan { faults: vec![PlannedFault { trigger, fault }], ..quiet(self.system().simplest()) }
    }

    fn saved_with(self, fault: Fault) -> SavedPlan {
        let shown = Shown::of_plan(&Sweep::new(self.system()), &self.plan(fault));
        assert_eq!((shown.found(), &shown.divergence), ("charged-once", &None));
        SavedPlan::from_toml("plan.toml", &shown.saved.to_toml()).unwrap()
    }

    fn saved(self) -> SavedPlan {
        self.saved_with(lost_response())
    }

    /// The plan as releases without sites saved it.
    fn saved_by_number(self) -> SavedPlan {
        let (system, plan) = (self.system(), self.plan(lost_response()));
        let run = holdover::run::run(&system, &plan).unwrap();
        save(&system, &plan, run.finding.as_ref(), run.digest)
    }

    fn status(self, saved: SavedPlan) -> (PlanStatus, u64) {
        let shown = replay(&self.system(), saved).unwrap();
        let examination = shown.examination().unwrap();
        assert_eq!(shown.run.finding.is_some(), examination.status == PlanStatus::StillFails);
        (examination.status, examination.nearby_runs)
    }

    fn replay_corpus(self, directory: &Path) -> Replayed {
        Corpus::load(directory).unwrap().replay(&|_| Ok(self.system())).unwrap().remove(0)
    }
}

fn lost_response() -> Fault {
    Fault::LoseResponse { from: "shop".into(), to: "bank-1".into() }
}

fn corpus(saved: &SavedPlan) -> (tempfile::TempDir, PathBuf) {
    let directory = tempfile::tempdir().unwrap();
    let file = saved.save(directory.path()).unwrap();
    (directory, file)
}

fn site() -> Trigger {
    let (from, to, request) = ("bank-1".into(), "shop".into(), "POST /charge".into());
    Trigger::Site {
        from,
        to,
        request,
        shape: None,
        is_response: true,
        is_continuation: false,
        nth: 1,
    }
}

#[test]
fn an_anchored_fault_follows_its_request() {
    let saved = BROKEN.saved();
    assert_eq!(saved.plan.faults[0].trigger, site());
    assert!(replay(&BROKEN.system(), saved.clone()).unwrap().has_same_digest());
    assert_eq!(Shop { requests: LONGER, ..BROKEN }.status(saved), (PlanStatus::StillFails, 0));
}

#[test]
fn a_packet_number_is_searched_nearby() {
    for shop in [BROKEN, Shop { uses_http: false, ..BROKEN }] {
        let (status, runs) = Shop { requests: LONGER, ..shop }.status(shop.saved_by_number());
        assert!(status == PlanStatus::StillFails && runs > 0, "{status} after {runs} runs");
    }
}

#[test]
fn the_fault_follows_a_renamed_request_and_another_replica() {
    for edited in
        [Shop { requests: &["login", "charges"], ..BROKEN }, Shop { bank: "bank-2", ..BROKEN }]
    {
        assert_eq!(edited.status(BROKEN.saved()).0, PlanStatus::StillFails);
    }
}

#[test]
fn a_longer_timeout_is_no_fix() {
    let saved = BROKEN.saved_with(Fault::Freeze { host: "bank-1".into(), for_us: 1_100_000 });
    let (status, runs) = Shop { timeout_s: 3, ..BROKEN }.status(saved);
    assert!(status == PlanStatus::StillFails && runs > 0, "{status} after {runs} runs");
}

#[test]
fn a_fix_is_called_fixed() {
    let fixed = Shop { deduplicates: true, requests: LONGER, ..BROKEN };
    for saved in [BROKEN.saved(), BROKEN.saved_by_number()] {
        let (status, runs) = fixed.status(saved);
        assert!(status == PlanStatus::Fixed && runs >= 100, "{status} after {runs} runs");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_plan_without_its_site_or_rule_is_stale() {
    let fixed = Shop { deduplicates: true, ..BROKEN };
    for (edited, reason) in [
        (
            Shop { requests: &["charges"], ..fixed },
            "the response to `POST /charge` from bank-1 to shop",
        ),
        (Shop { requests: &["login"], ..BROKEN }, "the rule receives no event"),
        (Shop { rule: "other", ..fixed }, "no rule of that name"),
    ] {
        let shown = replay(&edited.system(), BROKEN.saved()).unwrap();
        let wide = Page { columns: 500, ..Page::default() };
        let report = terminal::replay(&edited.system(), &shown, Some(Path::new("plan.toml")), wide);
        assert!(shown.is_stale() && report.contains(reason), "{report}");
        assert!(report.contains("verdict not checked") && !report.contains("everything held"));
    }
}

#[test]
fn a_removed_rule_is_not_mistaken_for_an_assertion_of_a_host() {
    for (host, status) in [("retry", PlanStatus::Stale), ("bank-1", PlanStatus::Fixed)] {
        let mut saved = BROKEN.saved();
        saved.expected.reported_by = Some(host.into());
        assert_eq!(Shop { rule: "other", deduplicates: true, ..BROKEN }.status(saved).0, status);
    }
}

#[test]
fn a_fault_that_was_never_injected_does_not_make_a_plan_stale() {
    let mut plan = BROKEN.plan(lost_response());
    let trigger = Trigger::Point { host: "shop".into(), name: "unused".into(), nth: 1 };
    plan.faults.push(PlannedFault { trigger, fault: lost_response() });
    let saved = Shown::of_plan(&Sweep::new(BROKEN.system()), &plan).saved;
    assert_eq!(Shop { deduplicates: true, ..BROKEN }.status(saved).0, PlanStatus::Fixed);
}

#[test]
fn a_plan_that_was_edited_by_hand_runs_as_written() {
    let mut saved = BROKEN.saved();
    (saved.plan.faults, saved.expected.plan_sha256) = (Vec::new(), None);
    let shown = replay(&BROKEN.system(), saved).unwrap();
    assert_eq!((shown.found(), shown.examination()), ("none", None));
}

#[test]
fn an_update_anchors_a_released_plan() {
    for shop in [BROKEN, Shop { requests: LONGER, ..BROKEN }] {
        let (directory, file) = corpus(&BROKEN.saved_by_number());
        assert!(shop.replay_corpus(directory.path()).update(&shop.system()).unwrap());
        let updated = SavedPlan::load(&file).unwrap();
        assert!(
            matches!(&updated.plan.faults[0].trigger, Trigger::Site { request, .. } if request == "POST /charge")
        );
        let again = shop.replay_corpus(directory.path());
        assert!(again.shown.has_same_digest() && !again.update(&shop.system()).unwrap());
    }
}

#[test]
#[should_panic = "FAILED on a saved plan"]
fn a_test_fails_while_a_nearby_run_does() {
    let (directory, _) = corpus(&BROKEN.saved_by_number());
    Sweep::new(Shop { requests: LONGER, ..BROKEN }.system())
        .corpus(directory.path())
        .runs(1)
        .assert_holds();
}
