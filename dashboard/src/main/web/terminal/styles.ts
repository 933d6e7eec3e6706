/**
 * A document for xterm.js, which styles its elements with <style> and with style attributes. The content security
 * policy forbids both, so this document's elements do the same through the CSS object model.
 */
export function documentWithSheets(signal: AbortSignal): Document {
  const createElement = (tag: string): HTMLElement =>
    tag === "style" ? sheetElement(signal) : styleable(document.createElement(tag));
  return new Proxy(document, {
    get(target, name) {
      const value = name === "createElement" ? createElement : Reflect.get(target, name);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}

function sheetElement(signal: AbortSignal): HTMLElement {
  const sheet = new CSSStyleSheet();
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
  signal.addEventListener("abort", () => {
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((each) => each !== sheet);
  });
  return Object.defineProperty(document.createElement("template"), "textContent", {
    set: (css: string) => sheet.replaceSync(css),
  });
}

function styleable(element: HTMLElement): HTMLElement {
  element.setAttribute = (name, value) => {
    if (name === "style") element.style.cssText = value;
    else Element.prototype.setAttribute.call(element, name, value);
  };
  return element;
}
