/** What a user does on the page of the help desk. */
import { join } from "node:path"
import type { Page } from "../../../packages/harness/chromium.ts"

/** Returns where the form will show its result. */
export const submit = async (page: Page, name: string, values: Record<string, string> = {}) => {
  const form = page.getByRole("form", { name, exact: true })
  for (const [field, value] of Object.entries(values))
    await form.getByPlaceholder(field, { exact: true }).fill(value)
  await form.locator("button").click()
  return form.locator("output")
}
export const sees = (page: Page, text: string) => page.getByText(text).first().waitFor()
export const loses = (page: Page, text: string) =>
  page.waitForFunction(`!document.body.textContent.includes("${text}")`, null, { polling: 10 })
export const click = (page: Page, text: string) => page.getByText(text).click()
export const choose = (page: Page, menu: string, label: string) =>
  page.getByLabel(menu).selectOption({ label })
const { SCREENSHOTS } = process.env
export const shoot = async (page: Page, name: string) =>
  SCREENSHOTS && page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage: true })
