/** What `distri dev` has to know of a running gateway, to put Vite behind it (DA23). */

export interface Site {
  readonly hosts: ReadonlyArray<string>
  /** The absolute path of the option `files`. */
  readonly files: string | undefined
}

/** By the service `Gateway`. */
export const sites = new WeakMap<object, Site>()
