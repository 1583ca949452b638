/** Loads the files of `examples/helpdesk`. They are outside this package, so their types cannot be imported. */
import { checkoutUrl } from "../checkout.ts"

/** The exports of all these files. */
export const importHelpdesk = async (...names: ReadonlyArray<string>): Promise<any> => {
  const urls = names.map((name) => checkoutUrl(`examples/helpdesk/${name}.ts`))
  return Object.assign({}, ...(await Promise.all(urls.map(({ href }) => import(href)))))
}
