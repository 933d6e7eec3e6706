package dev.skein.cli.vm;

import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.xml.parsers.ParserConfigurationException;
import javax.xml.parsers.SAXParserFactory;
import org.xml.sax.Attributes;
import org.xml.sax.InputSource;
import org.xml.sax.SAXException;
import org.xml.sax.SAXParseException;
import org.xml.sax.helpers.DefaultHandler;

/// An element of an untrusted document. Names have no prefixes, as exporters differ in their
/// namespaces. What is missing is "".
final class XmlElement {
  private static final int DEPTH_MAX = 32;

  private final String name;
  private final Map<String, String> attributes = new HashMap<>();
  private final List<XmlElement> children = new ArrayList<>();
  private final StringBuilder text = new StringBuilder();

  private XmlElement(String name) {
    this.name = local(name);
  }

  /// @throws IllegalArgumentException if the document is malformed or has a DTD
  static XmlElement parse(String document) {
    var open = new ArrayDeque<>(List.of(new XmlElement("")));
    var handler =
        new DefaultHandler() {
          @Override
          public void startElement(String uri, String local, String name, Attributes attributes) {
            var element = new XmlElement(name);
            for (var i = 0; i < attributes.getLength(); i++) {
              element.attributes.put(local(attributes.getQName(i)), attributes.getValue(i).strip());
            }
            open.getLast().children.add(element);
            open.add(element);
          }

          @Override
          public void characters(char[] chars, int start, int length) {
            open.getLast().text.append(chars, start, length);
          }

          @Override
          public void endElement(String uri, String local, String name) {
            open.removeLast();
          }
        };
    try {
      var factory = SAXParserFactory.newDefaultInstance();
      factory.setFeature("http://apache.org/xml/features/disallow-doctype-decl", true);
      var parser = factory.newSAXParser();
      parser.setProperty("jdk.xml.maxElementDepth", DEPTH_MAX);
      parser.parse(new InputSource(new StringReader(document)), handler);
      return open.getFirst();
    } catch (SAXException | ParserConfigurationException | IOException e) {
      var line = e instanceof SAXParseException at ? " in line " + at.getLineNumber() : "";
      throw new IllegalArgumentException(
          document.contains("<!DOCTYPE")
              ? "it has a DTD or entities, which an OVF must not have"
              : "its XML is malformed%s: %.300s".formatted(line, e.getMessage()),
          e);
    }
  }

  private static String local(String name) {
    return name.substring(name.indexOf(':') + 1);
  }

  String name() {
    return name;
  }

  String attribute(String key) {
    return attributes.getOrDefault(key, "");
  }

  boolean is(String key) {
    return attribute(key).matches("(?i)true|1");
  }

  /// The text of the first descendant with this name.
  String text(String descendant) {
    var found = all(descendant);
    return found.isEmpty() ? "" : found.getFirst().text.toString().strip();
  }

  /// The outermost descendants with one of these names, in the document's order.
  List<XmlElement> all(String... names) {
    var found = new ArrayList<XmlElement>();
    for (var child : children) {
      found.addAll(List.of(names).contains(child.name) ? List.of(child) : child.all(names));
    }
    return found;
  }
}
