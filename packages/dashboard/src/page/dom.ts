/**
 * A minimal virtual DOM. A string always becomes a text node (DA5), and a redraw touches only what differs,
 * so the focus, the selection and typed text are preserved.
 */
type Props = Readonly<
  Record<string, string | number | boolean | undefined | ((event: never) => unknown)>
>

interface VirtualElement {
  readonly tag: string
  readonly props: Props
  readonly children: ReadonlyArray<View>
}

export type View = VirtualElement | string | false | undefined

/**
 * Creates a virtual element. A prop is an attribute, a handler such as `onclick`, or a list item's `key`.
 * Only `undefined` omits an attribute: `false` becomes the text "false", as `aria-*` attributes need.
 */
export const h = (tag: string, props: Props = {}, ...children: ReadonlyArray<View>): View => ({
  tag,
  props,
  children
})

/**
 * The key by which `patchChildren` matches a DOM node to a view. An element's key is its tag and its `key`
 * prop, which defaults to its position. A text node's key is its position.
 */
const keys = new WeakMap<Node, string>()

const createElement = (tag: string) =>
  tag === "svg" || tag === "path"
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag)

const patchElement = (element: Element, { children, props }: VirtualElement) => {
  // The browser sets `open` when the user opens a `details`.
  for (const name of element.getAttributeNames())
    if (props[name] === undefined && name !== "open") element.removeAttribute(name)
  for (const [name, value] of Object.entries(props)) {
    if (name === "key") continue
    if (typeof value === "function") Object.assign(element, { [name]: value })
    else if (value !== undefined && element.getAttribute(name) !== String(value))
      element.setAttribute(name, String(value))
  }
  patchChildren(element, children)
}

/** Makes the children of `parent` match `views`. Reuses the nodes whose keys match. */
const patchChildren = (parent: Element, views: ReadonlyArray<View>) => {
  const unused = new Map(Array.from(parent.childNodes, (node) => [keys.get(node), node]))
  const nodes = views.flatMap((view, index) => {
    if (!view) return []
    const key =
      typeof view === "string"
        ? `#${index}`
        : JSON.stringify([view.tag, view.props["key"] ?? index])
    const node =
      unused.get(key) ?? (typeof view === "string" ? new Text() : createElement(view.tag))
    unused.delete(key)
    keys.set(node, key)
    if (typeof view !== "string") patchElement(node as Element, view)
    else if (node.textContent !== view) node.textContent = view
    return node
  })
  for (const node of unused.values()) node.remove()
  let next = parent.firstChild
  for (const node of nodes) {
    if (node === next) next = node.nextSibling
    else parent.insertBefore(node, next)
  }
}

let renderPage: () => ReadonlyArray<View>

export const redraw = () => patchChildren(document.body, renderPage())

export const mount = (render: typeof renderPage) => {
  renderPage = render
  document.body.replaceChildren()
  redraw()
}
