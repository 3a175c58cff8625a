//! The plans that replay a sweep's questions.
//!
//! They are saved apart from the corpus, because a question is no regression test. Each topic has one file, which a
//! later sweep replaces.

use std::path::{Path, PathBuf};
use std::{fmt, fs};

use holdover_events::text::file_stem;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::interface::Interface;
use crate::plan::{PlanError, SavedPlan, directory};
use crate::stand_in::open_question::OpenQuestion;
use crate::wire::Labels;

/// The plan of a run that has raised a question.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct QuestionPlan {
    open: OpenQuestion,
    /// Its faults and their sites, in words.
    pub(crate) faults: Vec<String>,
    /// The text of its file, so that a merge needs no system.
    toml: String,
    /// The file, or the reason why it could not be written.
    #[serde(skip)]
    pub(crate) saved: Option<Result<QuestionFile, String>>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct QuestionFile {
    pub(crate) path: String,
    pub(crate) replay_command: String,
}

/// Saves the text of a plan outside the corpus. Its name has a `kind`, and a hash of its `topic`.
pub(super) fn save_example(
    toml: &str,
    plan_directory: &Path,
    test_command: Option<&str>,
    kind: &str,
    topic: &impl fmt::Debug,
) -> Result<PathBuf, PlanError> {
    let mut saved = SavedPlan::from_toml("the plan of an example", toml)?;
    if let Some(command) = test_command {
        saved.record_test(command);
    }
    // Several tests may sweep systems of one name.
    let hash = Sha256::digest(format!("{:?}", (topic, saved.test_command())));
    let directory = plan_directory.join(directory::QUESTIONS);
    let (system, kind) = (file_stem(&saved.system), file_stem(kind));
    let path = directory.join(format!("{system}-{kind}-{}.toml", hex::encode(&hash[..4])));
    fs::create_dir_all(&directory)
        .map_err(|error| PlanError::File { file: directory.display().to_string(), error })?;
    saved.save_again(&path)?;
    Ok(path)
}

/// One plan for each topic.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub(super) struct QuestionPlans(Vec<QuestionPlan>);

impl QuestionPlans {
    pub(super) fn of_run(questions: Vec<OpenQuestion>, saved: &SavedPlan) -> Self {
        let labels = Labels::default();
        let plans = questions.into_iter().map(|open| QuestionPlan {
            open,
            faults: saved.plan.faults.iter().map(|planned| labels.describe(planned)).collect(),
            toml: saved.to_toml(),
            saved: None,
        });
        Self(plans.collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Keeps the plans of the questions that reports show, whatever the order of runs and shards.
    pub(super) fn add(&mut self, more: Self) {
        fn rank(plan: &QuestionPlan) -> impl Ord {
            (plan.open.rank(), plan.faults.len(), &plan.toml)
        }
        self.0.extend(more.0);
        self.0.sort_by(|plan, other| rank(plan).cmp(&rank(other)));
        self.0.dedup_by(|plan, other| plan.open.topic() == other.open.topic());
    }

    pub(super) fn save(
        &mut self,
        plan_directory: &Path,
        test_command: Option<&str>,
        replay_command: &dyn Fn(&Path) -> String,
    ) {
        for plan in &mut self.0 {
            let (rule, topic) = (&plan.open.question.rule, plan.open.topic());
            let path = save_example(&plan.toml, plan_directory, test_command, rule, &topic);
            let file = path.map(|path| QuestionFile {
                path: path.display().to_string(),
                replay_command: replay_command(&path),
            });
            plan.saved = Some(file.map_err(|error| error.to_string()));
        }
    }

    pub(super) fn get(&self, open: &OpenQuestion) -> Option<&QuestionPlan> {
        self.0.iter().find(|plan| plan.open == *open)
    }
}

/// The questions of a replay.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReplayedQuestions {
    pub(crate) all: Vec<OpenQuestion>,
    pub(crate) interface: Interface,
}
