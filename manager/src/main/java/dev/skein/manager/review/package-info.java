/// The one review of every change: what it takes away or exposes.
///
/// 1. Admission applies a mutation's changes to a copy of the state, and
///    [dev.skein.manager.review.ChangeReview] compares the two states. A deployment is reviewed as
///    a whole, in its dry run.
/// 2. Each loss is a warning of the answer. A request is refused if it would cause a loss that its
///    [dev.skein.model.review.Consent] does not cover; by default, that covers the advisory losses.
///    The commands and the dashboard then consult their flags or their user, and repeat the request
///    with the ids of the losses. Other clients use [dev.skein.manager.review.ConsentLabels].
/// 3. [dev.skein.manager.review.LossNotices] commits a lost guard, standby or backup with its
///    change, and the notifier tells the channels.
///
/// `ReviewedFieldsTest` fails for a field of a spec until somebody has decided whether the field
/// protects something.
@NullMarked
package dev.skein.manager.review;

import org.jspecify.annotations.NullMarked;
