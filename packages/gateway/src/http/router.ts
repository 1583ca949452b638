/** Finds the routes of a path. As in OpenAPI, the path decides first, and then the method. */
import * as Array from "effect/Array"
import type { Route } from "./route.ts"

interface Template {
  /** `undefined` stands for a parameter. */
  readonly segments: ReadonlyArray<string | undefined>
  readonly routes: Array<Route>
}

/** The path without the names of its parameters. */
export const shapeOf = ({ path }: Route) => path.replaceAll(/\{\w+\}/g, "{}")

const segmentsOf = (path: string) =>
  path.split("/").map((segment) => (segment.startsWith("{") ? undefined : segment))

/** Sorts a word before a parameter, from the left: `/articles/feed` wins over `/articles/{slug}`. */
const rankOf = ({ segments }: Template) =>
  segments.map((segment) => (segment === undefined ? 1 : 0)).join("")

/** Returns a function that gives the routes of a path, which may have a trailing slash. */
export const make = (routes: ReadonlyArray<Route>) => {
  const byShape = new Map<string, Template>()
  for (const route of routes) {
    const shape = shapeOf(route)
    const template = byShape.get(shape) ?? { segments: segmentsOf(route.path), routes: [] }
    byShape.set(shape, template)
    template.routes.push(route)
  }
  const all = [...byShape.values()].toSorted((a, b) => rankOf(a).localeCompare(rankOf(b)))
  const hasParameter = ({ segments }: Template) => segments.includes(undefined)
  const exact = new Map(
    all.filter((each) => !hasParameter(each)).map(({ routes }) => [routes[0]!.path, routes])
  )
  const byLength = Array.groupBy(all.filter(hasParameter), ({ segments }) => `${segments.length}`)
  return (given: string): ReadonlyArray<Route> | undefined => {
    const path = given.length > 1 && given.endsWith("/") ? given.slice(0, -1) : given
    const found = exact.get(given) ?? exact.get(path)
    if (found !== undefined) return found
    const parts = path.split("/")
    const fits = (segment: string | undefined, index: number) =>
      segment === undefined ? parts[index] !== "" : parts[index] === segment
    return byLength[`${parts.length}`]?.find(({ segments }) => segments.every(fits))?.routes
  }
}
