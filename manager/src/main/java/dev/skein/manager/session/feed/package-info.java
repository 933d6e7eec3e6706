/// The interface between the dispatcher and the features that exchange messages with nodes.
///
/// A feature implements [dev.skein.manager.session.feed.NodeFeed], acts through
/// [dev.skein.manager.session.feed.FeedOutput], and validates what nodes report with
/// [dev.skein.manager.session.feed.ReportSanitizer]. This package imports neither the dispatcher
/// nor a feed.
@NullMarked
package dev.skein.manager.session.feed;

import org.jspecify.annotations.NullMarked;
