/**
 * xterm.js styles its elements with <style> and with style attributes, and the content security policy forbids both.
 * Until the signal, new elements do the same through the CSS object model. The option `documentOverride` can't serve,
 * because the emulator's viewport ignores it.
 */
export function redirectStyles(signal: AbortSignal): void {
  const create = (tag: string): HTMLElement => Document.prototype.createElement.call(document, tag);
  const createElement = (tag: string): HTMLElement =>
    tag === "style" ? asSheet(create("template")) : styleable(create(tag));
  Object.defineProperty(document, "createElement", { value: createElement, configurable: true });
  signal.addEventListener("abort", () => {
    Reflect.deleteProperty(document, "createElement");
    document.adoptedStyleSheets = [];
  });
}

function asSheet(element: HTMLElement): HTMLElement {
  const sheet = new CSSStyleSheet();
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
  return Object.defineProperty(element, "textContent", { set: (css: string) => sheet.replaceSync(css) });
}

function styleable(element: HTMLElement): HTMLElement {
  element.setAttribute = (name, value) => {
    if (name === "style") element.style.cssText = value;
    else Element.prototype.setAttribute.call(element, name, value);
  };
  return element;
}
