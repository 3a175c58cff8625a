//! Every module-level path of releases 1198186 and b92b0a0, listed from rustdoc's JSON output.
//!
//! Add paths at each release, and never remove one.

/// Imports each list into a scope of its own, so that equal names do not clash.
macro_rules! paths {
    ($($($module:ident)::+ { $($item:ident)* })*) => {
        $(const _: () = {
            #[allow(unused_imports, deprecated)]
            use $($module)::+::{$($item),*};
        };)*
    };
}

paths! {
    holdover { emit ensure point proptest situation system }
    holdover::accept { Acceptance Collision Evidence Example Judge Judged Origin Progress ROWS Row
        SEEDS Section Status Table Unresolved Verdict }
    holdover::directed { Found NotInTheWorld NotShown TRIES_MAX replay why_not_in_the_world }
    holdover::evidence { EventName Evidence OwnEvent Unsaid }
    holdover::fault { Cut DiskFault FOR_EVER_US Fault FaultKind GoneFault Microseconds PlannedFault
        Trigger }
    holdover::fault::catalogue { BACKUP_AGE_US BYTES_PER_S CRASHES CRASH_DOWN_US CRASH_UP_US DISK_US
        DRIFT_PPM EXTRA_US Entry FREE_BYTES LASTS_US MESSAGES PERCENT Range STEP_US TORN_BYTES
        TURN_US entry to_markdown }
    holdover::fs { DirEntry File FileType Metadata OpenOptions ReadDir SYNC WRITE canonicalize copy
        create_dir create_dir_all exists hard_link metadata read read_dir read_link read_to_string
        remove_dir remove_dir_all remove_file rename set_permissions symlink symlink_metadata
        sync_dir write }
    holdover::message { Delivery delivery }
    holdover::net { OwnedReadHalf OwnedWriteHalf ReadHalf ReuniteError TcpListener TcpSocket
        TcpStream ToSocketAddrs UdpSocket WriteHalf lookup_host }
    holdover::net::tcp { OwnedReadHalf OwnedWriteHalf ReadHalf ReuniteError WriteHalf }
    holdover::plan { Class DAY_US Expected Misfit NOTHING Plan PlanError PlannedTask Profile
        Revocation SavedPlan Style any any_for as_data faults link order role_of tasks }
    holdover::point { Point point }
    holdover::prelude { Environment FaultKind HostOptions Invariants Just Rule Rules Seed Sight
        Situation Strategy Sweep System World emit ensure holds point situation system }
    holdover::prelude::point { Point point }
    holdover::prelude::situation { Detector Lookout Situation }
    holdover::random { Seed between choose }
    holdover::report { InWorld InWorldReport Page simulated simulated_summary }
    holdover::report::ablate { ablation }
    holdover::report::accept { AcceptReport ExampleReport FindingReport RowReport Saved json
        markdown terminal }
    holdover::report::annotation { are_wanted lines }
    holdover::report::case { Came Case of_acceptance of_corpus of_sweep }
    holdover::report::check { progress verdict zoo zoo_summary }
    holdover::report::explanation { grounds of }
    holdover::report::html { save side_by_side sweep timeline }
    holdover::report::json { ClassReport DivergenceReport FailureReport ReplayReport ReplayedReport
        SweepReport corpus replay sweep }
    holdover::report::junit { xml }
    holdover::report::markup { escaped }
    holdover::report::perfetto { of }
    holdover::report::receipts { of }
    holdover::report::repair { Edited Proposal }
    holdover::report::table { table }
    holdover::report::terminal { corpus diverges example failure headline plan replay summary }
    holdover::report::timeline { of }
    holdover::row { Arrival CHECKLIST FIXTURE Judge RACES Row Try Verdict decided handover }
    holdover::rule { Broken Demand Invariants Rule Rules holds }
    holdover::run { Finding Run run run_with }
    holdover::search { Candidate Guide Matrix Messages Mix MixError Observed Origin Profile ROUND
        Search Style Swarm Targets Use Ways features mutate quiet }
    holdover::search::census { Census Moment of }
    holdover::search::novelty { Feature features }
    holdover::shrink { Effort Progress Shrunk shrink }
    holdover::situation { Detector Lookout Situation catalogue to_markdown }
    holdover::stack { AGENTS Change Effect Finding Forgery Misuse Run SERVICES Timing WORKERS hosts
        install resources role_of run run_with }
    holdover::sweep { Asked Corpus Difference Divergence EndsAt Example Failure Install Outcome
        Progress Reached Replayed SeedsError Shown Standing Strikes Sweep SystemOf Tally Tried
        parse_seeds replay replay_with save }
    holdover::system { AnySystem Closure Environment Promise Safeguard System system }
    holdover::time { Elapsed Instant Interval Sleep interval sleep sleep_until timeout unix_now }
    holdover::trace { Clock Effect Event Fate FaultSpan Found Log Message Place Tenure TenureKind
        Trace TraceError VERSION }
    holdover::world { ByHand Capacity Delivery Ended FiredFault HostFacts HostOptions LinkProfile
        Moment Order Pulse Record RunEnd START_UNIX_NS SYNC Sight SightKind UnknownHost WRITE What
        World WorldConfig broken by_hand connections emit emit_together fail_stop heard_by host_name
        lookup random restores show since_start }
    holdover::world::machine { aside caller fill_random is_asked_from_now_on monotonic refuse rest
        stand_still wall }
    holdover::world::syscall { Address Answer Arrived Control Ended Event Family Kind accept bind
        close connect control_poll counter duplicate events_of has_events host_name is_listening
        is_nonblocking is_on_host is_simulated kind linger listen local_address lookup option
        peer_address poll_instance read receive send set_linger set_member set_nonblocking
        set_option shutdown socket socket_pair take_error take_events write }
    holdover::world::syscall::file { Entry HERE Lock Memory Stat Type allocate change_folder
        change_folder_to current_folder entries flags is_shared link lock lock_in_the_way lock_range
        make_folder make_link map may_use open open_random read_at read_link real_path remove_file
        remove_folder rename seek set_length set_permissions set_permissions_at set_times
        set_times_at stat stat_at sync sync_all sync_mapped unmap write_at }
    holdover::world::syscall::threads { Awaits Name Place Seat Waited begin introduce is_alone
        is_first is_of_world knows sleep wait wake }
    holdover::zoo { Detections Done Hunt Limits Looked Method NotInTheWorld Simulated Specimen
        Survivor check_all simulate why_not_in_the_world }
    holdover_model::ablate { Ablated Ablation Cover Finding Options Pair Progress ablate }
    holdover_model::check { Assumptions BoundReport Bounds Budget Budgets Consents Counterexample
        Graph Happening Judge Judged Judgement Moment Options Outlook Post Progress Reductions Scope
        Settling State Step Verdict check deep_portfolio portfolio small_portfolio }
    holdover_model::check::bounds { Bounds Budget Budgets Consents Scope deep_portfolio portfolio
        small_portfolio }
    holdover_model::check::component { Component Host Input LEASE_TERM Machine Pace Step }
    holdover_model::check::system { Leave SLOTS_MAX System }
    holdover_model::design { Design DesignError NAMED SECTIONS sections }
    holdover_model::design::approval { ApprovalSettings BoundTo Usage }
    holdover_model::design::asked { Asked }
    holdover_model::design::authority { AuthoritySettings Durability EpochIssue Reacquire Release
        Renew Restore Takeover Time }
    holdover_model::design::binds { Binds }
    holdover_model::design::change { Change SettingValue }
    holdover_model::design::changeable { Costs }
    holdover_model::design::cost { Cost Effort }
    holdover_model::design::destination { Conditions Dedupe DestinationSettings ReceiptKept
        RejectedWrite VersionCheck }
    holdover_model::design::edit { diff edit }
    holdover_model::design::explain { CostExplanation Explanation ValueExplanation explain
        explain_all }
    holdover_model::design::fence { Advance Check Completion EnforcedAt Fence FenceSettings
        InFlightWrites Misconfigured }
    holdover_model::design::guarantee { FencedFrom Guarantee }
    holdover_model::design::identity { AllocatedBy AnswersMatchedBy Carried Claim Claimed
        IdentitySettings Ingredients OnMismatch Retention }
    holdover_model::design::lease { ExpiryJudgedBy LeaseSettings OnLateGrant OnRelease
        ProofAfterReconnect Renewal }
    holdover_model::design::recovery { ConflictAfterUnknown OnRefused OnTimeout Orphans ReconcileBy
        RecoverySettings Resend StoredOutcome }
    holdover_model::design::setting { SettingId SettingSet }
    holdover_model::design::vocabulary { Section Setting Value }
    holdover_model::envelope { Envelope }
    holdover_model::event { Event EventKind LeaseEnd OperationStatus Outcome Rejection }
    holdover_model::event::line { Field Fields LineError Read VERSION Value }
    holdover_model::identity { AgentId ApprovalId AttemptId CallId OperationId RunId StepId
        WorkerId }
    holdover_model::intent { Intent IntentError IntentHash Payload PayloadHash SealedIntent Target }
    holdover_model::invariant { InvariantId Monitor Subject Violation }
    holdover_model::lease { Epoch Holder Lease Timestamp }
    holdover_model::parallel { cores map }
    holdover_model::receipt { CollisionDecision CollisionReceipt Receipt }
    holdover_model::repair { Concession Impossible Options Progress Refused Repair Repairs repair }
    holdover_model::resource { Incarnation ResourceId ResourceVersion Version }
    holdover_model::role { Actor Answer Consent Context Delay Entropy EntryView Message Nothing
        Output Role Signal }
    holdover_model::role::agent { Agent Brief Progress Record Task }
    holdover_model::role::authority { Authority Phase Record Tenure }
    holdover_model::role::co_located { CoLocated Record }
    holdover_model::role::destination { Cell Destination Record Trace }
    holdover_model::role::ledger { Entry Ledger Record }
    holdover_model::role::message { Actor Answer Consent EntryView Message }
    holdover_model::role::relevance { Fate Reach Relevance }
    holdover_model::role::supervisor { Supervisor }
    holdover_model::role::worker { Record Stage Worker }
    holdover_model::trial { Objection Trial }
    holdover_model::validate { Role Validation WrongStep }
    holdover_reference { Plan Reference Work run run_with sweep }
    holdover_reference::differential { Agreement Options compare smallest }
    holdover_reference::differential::counterpart { Counterpart all of_fault of_intervention
        of_misuse to_markdown }
    holdover_reference::directed { Found NotInTheWorld NotShown TRIES_MAX replay }
    holdover_reference::report { InWorld InWorldReport simulated simulated_summary }
    holdover_reference::report::ablate { ablation }
    holdover_reference::report::case { of_verdict of_zoo }
    holdover_reference::report::check { progress verdict zoo zoo_summary }
    holdover_reference::report::differential { agreements disagreement }
    holdover_reference::report::repair { Edited Proposal }
    holdover_reference::situation { catalogue to_markdown }
    holdover_reference::stack { AGENTS Carrier Change Effect Forgery Intervention Letter Misuse Post
        SERVICES Timing WORKERS hosts install resources }
    holdover_reference::trial { Trials }
    holdover_reference::work { Plan PlannedIntervention PlannedTask Profile Work any any_for tasks }
    holdover_reference::zoo { Detections Done Hunt Limits Looked Method Simulated Specimen Survivor
        any_change any_design check_all check_each random_design simulate }
}
