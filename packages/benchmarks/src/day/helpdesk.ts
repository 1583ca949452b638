/** Loads the files of `examples/helpdesk`. They are outside this package, so their types cannot be imported. */
import { existsSync } from "node:fs"
import { checkoutUrl } from "../checkout.ts"

/** The exports of those of the files that the checkout has. */
export const importHelpdesk = async (...names: ReadonlyArray<string>): Promise<any> => {
  const urls = names.map((name) => checkoutUrl(`examples/helpdesk/${name}.ts`)).filter(existsSync)
  return Object.assign({}, ...(await Promise.all(urls.map(({ href }) => import(href)))))
}
