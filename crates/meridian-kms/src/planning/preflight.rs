//! A region answers another one that asks before it commits to a call.

use crate::region::Region;
use crate::request::{Context, PreflightAnswer, PreflightQuestion};

impl Region {
    /// Answers another region's question from what is agreed here, where nobody
    /// is asked for a permission.
    pub fn answer(&self, question: &PreflightQuestion) -> PreflightAnswer {
        let key = self.key(&question.key);
        let regions = key
            .iter()
            .flat_map(|it| it.shared.replicas.keys().chain([&it.shared.primary]));
        let is_seeded = self.seeded().keys.contains_key(&question.key);
        PreflightAnswer {
            state: key.map(|key| key.state(self.name())),
            was_deleted: self.has_deleted(&question.key),
            seeded_regions: is_seeded.then(|| regions.cloned().collect()),
            ..PreflightAnswer::default()
        }
    }

    /// The same for a caller who also has to be allowed what is asked.
    pub fn answer_to(&self, cx: &Context<'_>, question: &PreflightQuestion) -> PreflightAnswer {
        let action = cx.request.operation().action();
        let key = self.key(&question.key);
        let refused = key.and_then(|key| self.authorize(cx, action, key).err());
        PreflightAnswer {
            denied: refused.map(|error| error.message.unwrap_or_default()),
            ..self.answer(question)
        }
    }
}
