package dev.skein.manager.service.cron;

/// An invalid cron expression or time zone, or a schedule that is never due. The message names the
/// invalid part and the valid values.
public final class CronException extends Exception {
  CronException(String message) {
    super(message);
  }
}
