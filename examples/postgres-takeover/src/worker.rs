//! Claims the queued changes under leases of 30 seconds, and applies them.

use std::time::Duration;

use anyhow::Result;
use tokio::time::sleep;

use crate::Bug;
use crate::database::Database;

const POLL: Duration = Duration::from_secs(5);

/// Takes the oldest change that is free, and is the next one of its account.
const CLAIM: &str = "
    UPDATE changes SET state = 'running', attempt = attempt + 1, leased_until = now() + '30s'
    WHERE id = (
        SELECT id FROM changes
        WHERE (state = 'queued' OR state = 'running' AND leased_until < now())
            AND id IN (SELECT min(id) FROM changes WHERE state <> 'done' GROUP BY account)
        ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED
    )
    RETURNING id, attempt, account, cents";

const CHECK_LEASE: &str =
    "SELECT 1 FROM changes WHERE id = $1 AND attempt = $2 AND leased_until > now()";
const SET_LIMIT: &str = "UPDATE limits SET cents = $2 WHERE account = $1";
const FINISH: &str = "UPDATE changes SET state = 'done' WHERE id = $1 AND attempt = $2";

/// Changes nothing once a later attempt has claimed the change.
const FINISH_AND_SET_LIMIT: &str = "
    WITH finished AS (
        UPDATE changes SET state = 'done' WHERE id = $1 AND attempt = $2 RETURNING account, cents
    )
    UPDATE limits SET cents = finished.cents FROM finished WHERE limits.account = finished.account";

pub(crate) async fn run(database: Database, bug: Bug) {
    loop {
        if let Err(error) = apply_queued(&database, bug).await {
            tracing::warn!("leaving the change to a later attempt: {error}");
        }
        sleep(POLL).await;
    }
}

async fn apply_queued(database: &Database, bug: Bug) -> Result<()> {
    while let Some(change) = database.query(CLAIM, &[]).await? {
        let id: i64 = change.get("id");
        let attempt: i64 = change.get("attempt");
        if bug == Bug::CheckThenWrite {
            let account: String = change.get("account");
            let cents: i64 = change.get("cents");
            if database.query(CHECK_LEASE, &[&id, &attempt]).await?.is_some() {
                database.query(SET_LIMIT, &[&account, &cents]).await?;
                database.query(FINISH, &[&id, &attempt]).await?;
            }
        } else {
            database.query(FINISH_AND_SET_LIMIT, &[&id, &attempt]).await?;
        }
    }
    Ok(())
}
