package dev.skein.chaos.experiment;

import static dev.skein.chaos.experiment.ReportPage.text;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import dev.skein.common.text.UserText;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;

/// The chart of a report: lanes for faults, visitors, leaders and services that lack tasks, and the
/// latency of writes, on one time axis. Pure.
final class ReportChart {

  private static final int TOP = 10;
  private static final int LEFT = 190;
  private static final int WIDTH = 1_100;
  private static final int RIGHT = 20;
  private static final int LANE = 24;
  private static final int LATENCY_HEIGHT = 180;
  private static final int GAP = 18;
  private static final int LABEL_CHARS_MAX = 28;
  private static final int COLORS = 6;
  private static final List<Integer> TICK_SECONDS =
      List.of(1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1_800);
  private static final int TICKS_MAX = 14;

  private final ExperimentRecord run;
  private final StringBuilder out = new StringBuilder(20_000);
  private int y = TOP;

  ReportChart(ExperimentRecord run) {
    this.run = run;
  }

  String svg() {
    y += LANE * (faultLanes().size() + run.visitors().size() + 2) + GAP;
    y += run.isDrill() ? 0 : GAP + LATENCY_HEIGHT + 12;
    var axis = y;
    // Draw the axis first, so that its lines are behind everything else.
    axis(axis);
    y = TOP;
    faultLanes().forEach(this::faults);
    y += GAP;
    run.visitors().forEach(this::visitors);
    leaders();
    converged();
    if (!run.isDrill()) {
      y += GAP;
      latency();
    }
    var height = axis + 34;
    return "<svg viewBox=\"0 0 %d %d\" role=\"img\" aria-label=\"timeline of the run\">%n%s</svg>"
        .formatted(WIDTH, height, out);
  }

  private double x(long millis) {
    var whole = Math.max(1, run.lengthMillis());
    return LEFT + (WIDTH - LEFT - RIGHT) * Math.clamp((double) millis / whole, 0, 1);
  }

  @SuppressWarnings("AnnotateFormatMethod") // The annotation's library is no dependency.
  private void add(String format, Object... values) {
    out.append(String.format(Locale.ROOT, format, values)).append('\n');
  }

  private void label(String what) {
    write("label", LEFT - 10, y + LANE - 8, what);
    grid(LEFT, WIDTH - RIGHT, y + LANE, y + LANE);
  }

  private void bar(long from, long to, String style, String title, String caption) {
    var width = Math.max(3, x(to) - x(from));
    add(
        "<g><title>%s</title><rect class=\"%s\" x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"%d\""
            + " rx=\"3\"/>",
        text(title), style, x(from), y + 3, width, LANE - 6);
    if (width > caption.length() * 7.5 + 8) {
      write("caption", x(from) + 6, y + LANE - 8, caption);
    }
    add("</g>");
  }

  /// A drill's faults never overlap, so those of one kind share a lane.
  private Collection<List<ExperimentRecord.Bar>> faultLanes() {
    return run.isDrill()
        ? run.faults().stream()
            .filter(bar -> bar.beginMillis() >= 0)
            .collect(groupingBy(ExperimentRecord.Bar::fault, LinkedHashMap::new, toList()))
            .values()
        : run.faults().stream().map(List::of).toList();
  }

  private void faults(List<ExperimentRecord.Bar> bars) {
    var first = bars.getFirst();
    label(first.fault() + (run.isDrill() || first.node().isEmpty() ? "" : " " + first.node()));
    bars.forEach(this::fault);
    y += LANE;
  }

  private void visitors(ExperimentRecord.Lane lane) {
    label(UserText.shortened(lane.probe().replaceFirst("https?://", ""), LABEL_CHARS_MAX));
    for (var gap : lane.gaps()) {
      var length = TimeFormat.seconds(gap.toMillis() - gap.fromMillis());
      bar(gap.fromMillis(), gap.toMillis(), "silent", lane.probe() + ": " + gap.what(), length);
    }
    y += LANE;
  }

  private void fault(ExperimentRecord.Bar bar) {
    if (bar.beginMillis() < 0) {
      write("skipped", LEFT + 6, y + LANE - 8, bar.state());
    } else {
      bar(
          bar.beginMillis(),
          bar.endMillis(),
          "fault",
          "%s at %s, %s for %s"
              .formatted(
                  bar.fault(),
                  bar.node(),
                  TimeFormat.since(bar.beginMillis()),
                  TimeFormat.seconds(bar.endMillis() - bar.beginMillis())),
          run.isDrill() ? bar.node() : bar.fault());
    }
  }

  private void leaders() {
    label("leader and term");
    var order =
        run.leaders().stream().map(ExperimentRecord.Lead::node).distinct().sorted().toList();
    for (var i = 0; i < run.leaders().size(); i++) {
      var lead = run.leaders().get(i);
      var to =
          i + 1 < run.leaders().size() ? run.leaders().get(i + 1).fromMillis() : run.lengthMillis();
      var caption = lead.node() + (lead.term() > 0 ? " · " + lead.term() : "");
      bar(
          lead.fromMillis(),
          to,
          "lead c" + order.indexOf(lead.node()) % COLORS,
          caption + " from " + TimeFormat.since(lead.fromMillis()),
          caption);
    }
    y += LANE;
  }

  private void converged() {
    label("services miss tasks");
    for (var span : run.unconverged()) {
      bar(span.fromMillis(), span.toMillis(), "missing", span.what(), "");
    }
    y += LANE;
  }

  private void latency() {
    var max =
        Math.max(
            1,
            run.writes().stream().mapToDouble(ExperimentRecord.Second::p99Millis).max().orElse(1));
    // A logarithmic scale: otherwise a second without a leader would hide everything else.
    var decades = (int) Math.max(1, Math.ceil(Math.log10(max)));
    for (var i = 0; i <= decades; i++) {
      var at = y + LATENCY_HEIGHT - (double) LATENCY_HEIGHT * i / decades;
      grid(LEFT, WIDTH - RIGHT, at, at);
      write("label", LEFT - 10, at + 4, "1" + "0".repeat(i) + " ms");
    }
    add(
        "<text class=\"label\" x=\"%d\" y=\"%d\">write latency</text>",
        LEFT - 70, y + LATENCY_HEIGHT / 2);
    add("<path class=\"p99\" d=\"%s\"/>", path(true, decades));
    add("<path class=\"p50\" d=\"%s\"/>", path(false, decades));
    for (var second : run.writes()) {
      if (second.acknowledged() == 0) {
        add(
            "<g><title>no write acknowledged, %d of unknown outcome</title><rect class=\"refused\""
                + " x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"5\"/></g>",
            second.unknown(),
            x(second.second() * 1_000L),
            y + LATENCY_HEIGHT + 3,
            Math.max(2, x(second.second() * 1_000L + 1_000) - x(second.second() * 1_000L)));
      }
    }
    y += LATENCY_HEIGHT + 12;
  }

  /// A latency curve, broken at seconds without an acknowledged write.
  private String path(boolean p99, int decades) {
    var path = new StringBuilder();
    var last = -2;
    for (var second : run.writes()) {
      if (second.acknowledged() == 0) {
        continue;
      }
      var millis = Math.max(1, p99 ? second.p99Millis() : second.p50Millis());
      var up = LATENCY_HEIGHT * Math.clamp(Math.log10(millis) / decades, 0, 1);
      path.append(
          String.format(
              Locale.ROOT,
              "%s%.1f %.1f ",
              second.second() == last + 1 ? "L" : "M",
              x(second.second() * 1_000L + 500),
              y + LATENCY_HEIGHT - up));
      last = second.second();
    }
    return path.toString();
  }

  private void axis(int at) {
    var seconds = run.lengthMillis() / 1_000;
    var step =
        TICK_SECONDS.stream().filter(tick -> seconds / tick <= TICKS_MAX).findFirst().orElse(3_600);
    for (var second = 0L; second <= seconds; second += step) {
      grid(x(second * 1_000), x(second * 1_000), TOP, at);
      write("tick", x(second * 1_000), at + 18, second + " s");
    }
  }

  private void grid(double x1, double x2, double y1, double y2) {
    add("<line class=\"grid\" x1=\"%.1f\" x2=\"%.1f\" y1=\"%.1f\" y2=\"%.1f\"/>", x1, x2, y1, y2);
  }

  private void write(String style, double x, double y, String words) {
    add("<text class=\"%s\" x=\"%.1f\" y=\"%.1f\">%s</text>", style, x, y, text(words));
  }
}
