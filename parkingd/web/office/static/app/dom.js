/**
 * Describes elements as values, and changes the document in place to match them.
 *
 * An element survives a refresh as long as its tag and its `key` stay the same, so the focus, a
 * selection and typed text survive too. Strings only ever become text nodes and attribute values.
 */

/**
 * @typedef {(event: Event) => unknown} Listener
 * @typedef {Record<string, string | number | boolean | null | undefined | Listener>} Attributes
 * @typedef {{tag: string, attributes: Attributes, children: (VNode | string)[]}} VNode
 * @typedef {VNode | string | number | false | null | undefined | Children} Child
 * @typedef {{[index: number]: Child, length: number, flat: unknown}} Children An array of `Child`.
 */

const SVG = "http://www.w3.org/2000/svg";

/** @type {WeakMap<Node, VNode>} What each element was last drawn from. */
const drawn = new WeakMap();

/**
 * An element. `onclick` and the like are listeners; false, null and undefined are left out.
 * @param {string} selector A tag with its classes, as in `p.soft.small`.
 * @param {Attributes} [attributes]
 * @param {Child[]} children
 * @returns {VNode}
 */
export function h(selector, attributes = {}, ...children) {
  const [tag = "div", ...classes] = selector.split(".");
  const names = [...classes, attributes.class].filter(Boolean).join(" ");
  return { tag, attributes: { ...attributes, class: names || null }, children: flatten(children) };
}

/**
 * @param {Child} child
 * @returns {(VNode | string)[]}
 */
function flatten(child) {
  if (Array.isArray(child)) return child.flatMap(flatten);
  if (typeof child === "number") return [String(child)];
  return child ? [/** @type {VNode | string} */ (child)] : [];
}

/**
 * Makes the content of `root` match. A new dialog opens, and a new element with `autofocus` gets
 * the focus. If the focused element goes, its nearest ancestor with a `tabindex` gets the focus.
 * @param {Element} root
 * @param {Child} content
 */
export function patch(root, content) {
  const focused = document.activeElement;
  const fallback = focused?.parentElement?.closest("[tabindex]");
  /** @type {Element[]} */
  const created = [];
  patchChildren(root, flatten(content), created);
  if (document.activeElement === document.body && fallback instanceof HTMLElement) {
    fallback.focus({ preventScroll: true });
  }
  for (const element of created) {
    if (element instanceof HTMLDialogElement) element.showModal();
    if (!(element instanceof HTMLElement && element.autofocus)) continue;
    element.focus({ preventScroll: true });
    if (element instanceof HTMLInputElement) element.select();
  }
}

/** @param {VNode | string | undefined} node */
function identity(node) {
  return typeof node === "object" ? `${node.tag} ${node.attributes.key ?? ""}` : "";
}

/**
 * @param {Element} parent
 * @param {(VNode | string)[]} wanted
 * @param {Element[]} created
 */
function patchChildren(parent, wanted, created) {
  /** @type {Map<string, ChildNode[]>} */
  const spare = new Map();
  for (const node of parent.childNodes) {
    const name = identity(drawn.get(node));
    spare.set(name, [...(spare.get(name) ?? []), node]);
  }
  const pairs = wanted.map((child) => ({ child, kept: spare.get(identity(child))?.shift() }));
  // Removing first means that no kept element has to move, which would take its focus.
  for (const node of [...spare.values()].flat()) {
    if (node instanceof HTMLDialogElement) node.close(); // Returns the focus to its opener.
    node.remove();
  }
  let next = parent.firstChild;
  for (const { child, kept } of pairs) {
    const node = kept ?? create(parent, child, created);
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
    if (typeof child === "object") patchElement(/** @type {Element} */ (node), child, created);
    else if (node.nodeValue !== child) node.nodeValue = child;
  }
}

/**
 * @param {Element} parent
 * @param {VNode | string} child
 * @param {Element[]} created
 */
function create(parent, child, created) {
  if (typeof child === "string") return document.createTextNode(child);
  const element =
    child.tag === "svg" || parent.namespaceURI === SVG
      ? document.createElementNS(SVG, child.tag)
      : document.createElement(child.tag);
  created.push(element);
  return element;
}

/**
 * @param {Element} element
 * @param {VNode} wanted
 * @param {Element[]} created
 */
function patchElement(element, wanted, created) {
  const before = drawn.get(element)?.attributes ?? {};
  drawn.set(element, wanted);
  for (const name of Object.keys({ ...before, ...wanted.attributes })) {
    const value = wanted.attributes[name];
    if (name === "key" || value === before[name]) continue;
    if (name.startsWith("on")) element.addEventListener(name.slice(2), dispatch);
    else if (value === false || value === null || value === undefined)
      element.removeAttribute(name);
    else element.setAttribute(name, value === true && !name.startsWith("aria-") ? "" : `${value}`);
  }
  patchChildren(element, wanted.children, created);
}

/** @param {Event} event */
function dispatch(event) {
  const listener = drawn.get(/** @type {Node} */ (event.currentTarget))?.attributes[
    `on${event.type}`
  ];
  if (typeof listener === "function") listener(event);
}
