/** Loads the files of `examples/helpdesk`. They are outside this package, so their types cannot be imported. */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"

/** The driver uses its own checkout, and a node the one that is measured. */
const checkout = process.env["DAY_CHECKOUT"] ?? join(import.meta.dirname, "../../../..")

export const checkoutUrl = (path: string) => pathToFileURL(join(checkout, path))

/** The exports of those of the files that the checkout has. */
export const importHelpdesk = async (...names: ReadonlyArray<string>): Promise<any> => {
  const urls = names.map((name) => checkoutUrl(`examples/helpdesk/${name}.ts`)).filter(existsSync)
  return Object.assign({}, ...(await Promise.all(urls.map(({ href }) => import(href)))))
}
