package dev.skein.manager.alert.send;

import dev.skein.common.time.Times;
import dev.skein.manager.alert.send.MailSettings.Tls;
import dev.skein.proto.v1.AlertMessage;
import jakarta.mail.AuthenticationFailedException;
import jakarta.mail.Message.RecipientType;
import jakarta.mail.MessagingException;
import jakarta.mail.SendFailedException;
import jakarta.mail.Session;
import jakarta.mail.internet.MimeMessage;
import java.io.IOException;
import java.net.Socket;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Properties;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import org.eclipse.angus.mail.smtp.SMTPAddressFailedException;
import org.eclipse.angus.mail.smtp.SMTPTransport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Sends one plain-text mail. Only this class loads the mail library. The caller bounds the time,
/// by an interrupt.
final class MailSender extends SMTPTransport {
  private static final Logger LOG = LoggerFactory.getLogger(MailSender.class);

  /// A reply's code, with its enhanced code of RFC 3463.
  private static final Pattern REFUSAL = Pattern.compile("[45]\\d\\d([ -][45](\\.\\d{1,3}){2})?");

  private final MailSettings settings;

  private MailSender(Session session, MailSettings settings) {
    super(session, null);
    this.settings = settings;
  }

  static void send(MailSocket socket, MailSettings settings, AlertMessage message, SSLContext tls)
      throws IOException {
    var properties = new Properties();
    // The library would ask a name server for this machine's name.
    properties.put("mail.smtp.localhost", socket.localLiteral());
    properties.put("mail.smtp.starttls.enable", settings.tls() == Tls.STARTTLS_IF_OFFERED);
    properties.put("mail.smtp.starttls.required", settings.tls() == Tls.STARTTLS);
    properties.put("mail.smtp.ssl.socketFactory", tls.getSocketFactory());
    properties.put("mail.smtp.ssl.checkserveridentity", true);
    properties.put("mail.smtp.quitwait", false);
    // A closed mailbox must not silence the others, but a test reports it.
    properties.put("mail.smtp.sendpartial", !message.getTest());
    new MailSender(Session.getInstance(properties), settings)
        .deliver(settings.tls() == Tls.IMPLICIT ? socket.secured(tls) : socket, message);
  }

  private void deliver(Socket socket, AlertMessage message) throws SendFailure {
    try {
      var mail = mail(message);
      connect(socket);
      sendMessage(mail, mail.getAllRecipients());
    } catch (MessagingException e) {
      if (!(e instanceof SendFailedException partly && hasReachedSome(partly))) {
        throw failure(e);
      }
      LOG.warn("{} refuses some recipients of a notification", settings.host());
    }
    try {
      close();
    } catch (MessagingException e) {
      // The server has taken the message, so it must not be sent again.
    }
  }

  private static boolean hasReachedSome(SendFailedException failure) {
    var reached = failure.getValidSentAddresses();
    return reached != null && reached.length > 0;
  }

  /// The library has no call that takes both a socket and a login.
  @Override
  protected synchronized boolean protocolConnect(
      @Nullable String host, int port, @Nullable String user, @Nullable String password)
      throws MessagingException {
    var login = settings.login() == null ? new String[2] : settings.login().split(":", 2);
    return super.protocolConnect(settings.host(), settings.port(), login[0], login[1]);
  }

  private MimeMessage mail(AlertMessage message) throws MessagingException {
    var domain = settings.from().substring(settings.from().indexOf('@'));
    var mail =
        new MimeMessage(session) {
          // Mailboxes recognize a message that is sent again.
          @Override
          protected void updateMessageID() throws MessagingException {
            setHeader("Message-ID", "<skein." + message.getId() + domain + ">");
          }
        };
    var text = new AlertText(message);
    var time = Times.instant(message.getTime()).atOffset(ZoneOffset.UTC);
    mail.setFrom(settings.from());
    mail.setRecipients(RecipientType.TO, String.join(",", settings.to()));
    mail.setSubject(text.title(), "UTF-8");
    mail.setHeader("Date", DateTimeFormatter.RFC_1123_DATE_TIME.format(time));
    // RFC 3834: no vacation notice answers it.
    mail.setHeader("Auto-Submitted", "auto-generated");
    mail.setText(text.body(_ -> true) + "\n", "UTF-8");
    return mail;
  }

  /// Tells only the codes of a refusal, because its words may quote the login or a recipient.
  private SendFailure failure(MessagingException thrown) {
    if (String.valueOf(thrown.getMessage()).startsWith("STARTTLS is required")) {
      return new SendFailure("the mail server offers no STARTTLS, so the password was not sent");
    }
    // The server may have taken further recipients after the one that it refused.
    var recipient = thrown.getNextException() instanceof SMTPAddressFailedException it ? it : null;
    var reply = recipient != null ? recipient.getMessage() : getLastServerResponse();
    var refusal = REFUSAL.matcher(String.valueOf(reply));
    if (!refusal.lookingAt()) {
      return SendFailure.of(thrown);
    }
    var refused =
        thrown instanceof AuthenticationFailedException
            ? "the login"
            : refusal.group().startsWith("530")
                ? "mail without a login or without TLS"
                : recipient != null ? "a recipient" : "the sender or the message";
    return new SendFailure("the mail server refuses %s (%s)".formatted(refused, refusal.group()));
  }
}
