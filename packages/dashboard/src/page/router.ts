/** The address of what the dashboard shows. It is in the fragment, so that one file serves all pages, under any prefix. */
import type { Status } from "../protocol/api.ts"
import type { View } from "./dom.ts"

/** `#/data/tickets?sort=number` has the page `data`, and the path `["tickets"]`. */
export interface Route {
  readonly page: string
  readonly path: ReadonlyArray<string>
  readonly query: URLSearchParams
}

/** An open page. `view` runs after each poll and each change of the route, which may stay within the page. */
export interface Page {
  readonly view: (status: Status, route: Route) => ReadonlyArray<View>
}

/** `closed` aborts when the user leaves the page. */
export type OpenPage = (closed: AbortSignal) => Page

type Query = Readonly<Record<string, string | undefined>>

/** A query parameter that is empty or undefined is left out. */
export const href = (segments: ReadonlyArray<string>, query: Query = {}) => {
  const given = Object.entries(query).flatMap(([name, value]) => (value ? [[name, value]] : []))
  const path = segments.map(encodeURIComponent).join("/")
  return given.length > 0 ? `#/${path}?${new URLSearchParams(given)}` : `#/${path}`
}

export const navigate = (...target: Parameters<typeof href>) => {
  location.hash = href(...target)
  followAddress()
}

let fragment = ""

/**
 * Makes the address the current route. The browser changes it before it sends `hashchange`. A redraw in between must
 * still show the old route, or the handler of that event could not tell that the focus has to move (DA26).
 */
export const followAddress = () => {
  fragment = location.hash
}

export const currentRoute = (): Route => {
  const [, pathText = "", queryText] = /^#\/([^?]*)\??(.*)/s.exec(fragment) ?? []
  const [page, ...path] = pathText.split("/").map(decode)
  return { page: page || "health", path, query: new URLSearchParams(queryText) }
}

/** An address that was typed by hand may have a lone percent sign. */
const decode = (segment: string) => {
  try {
    return decodeURIComponent(segment)
  } catch {
    return segment
  }
}
