package dev.skein.chaos.story;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;

/// Maven runs two such stories at a time, each in its own JVM. Mark only stories that a busy
/// machine can't disturb: no election under way, a heartbeat of 3 s or more, and no timetable.
@Tag("beside-others")
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@interface RunsBesideOthers {}
