/** Parses the option `http` of a service, such as `POST /articles/:slug/favorite`. A gateway serves it. */

const methods = ["GET", "POST", "PUT", "PATCH", "DELETE"] as const

export type Method = (typeof methods)[number]

/** The option as a program writes it. */
export type Text = `${Method} /${string}`

export interface HttpRoute {
  readonly method: Method
  /** As in OpenAPI: `/articles/{slug}/favorite`. */
  readonly path: string
  /** The names of the path's parameters, in order. */
  readonly parameters: ReadonlyArray<string>
}

const example = `"POST /articles/:slug/favorite"`

/** Returns the route, or what is wrong with `text`. */
export const parse = (text: string): HttpRoute | string => {
  const [, name = "", path] = /^(\w+) +(\/.*)$/.exec(text) ?? []
  if (path === undefined) return `it is a method and a path, like ${example}`
  const method = methods.find((each) => each === name)
  if (method === undefined) return `its method is one of ${methods.join(", ")}`
  if (path.includes("?"))
    return "leave out the query string: it fills the payload's other fields by their names"
  const segments = path.replace(/\/$/, "").split("/").slice(1)
  const invalid = segments.find((each) => !/^(?::\w+|(?!\.+$)[\w.~@-]+)$/.test(each))
  if (invalid !== undefined)
    return `"${invalid}" is neither a word nor a whole parameter; write the path like ${example}`
  const parameters = segments.filter((each) => each[0] === ":").map((each) => each.slice(1))
  if (new Set(parameters).size < parameters.length) return "it names a parameter twice"
  return { method, path: `/${segments.join("/").replaceAll(/:(\w+)/g, "{$1}")}`, parameters }
}
