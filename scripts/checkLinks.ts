/**
 * Checks the links of the documentation. Run by `pnpm test`.
 *
 * - Every relative link in a Markdown file leads to a file of the repository, and its anchor to a heading.
 * - So does every path of a page of `docs` in other text, such as a comment or a message.
 * - Links lead from docs/README.md to every page of `docs`, without leaving that folder.
 * - The pages that a new project gets have no relative links, since it has no `docs`.
 */
import { execFileSync } from "node:child_process"
import { existsSync, readFileSync } from "node:fs"
import { posix } from "node:path"
import { answerHelp } from "./help.ts"

answerHelp()

const git = (...words: Array<string>) =>
  execFileSync("git", words, { encoding: "utf8" }).split("\n").filter(Boolean)

const files = git("ls-files", "--cached", "--others", "--exclude-standard").filter(existsSync)
const isRecord = (file: string) => /^releases\/(data|previous\/programs)\//.test(file)
const isCopiedIntoProjects = (file: string) =>
  /^(examples\/starter|packages\/create-distri\/files)\//.test(file)

/** The text of each Markdown file, without its blocks of code. */
const pages = new Map(
  files
    .filter((file) => file.endsWith(".md"))
    .map((file) => [file, readFileSync(file, "utf8").replaceAll(/^ *(`{3,})[^]*?^ *\1$/gm, "")])
)

/** The anchors that GitHub gives to the headings of a page. */
const anchorsOf = (text: string) => {
  const anchors = new Set<string>()
  for (const [, heading] of text.matchAll(/^#+ (.*)/gm)) {
    const slug = heading!
      .replaceAll(/\]\(.*?\)/g, "")
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, "")
      .replaceAll(" ", "-")
    let anchor = slug
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${slug}-${repeat}`
    anchors.add(anchor)
  }
  return anchors
}
const anchors = new Map([...pages].map(([page, text]) => [page, anchorsOf(text)]))

/** The relative links of a page, each as a path from the root of the repository, with its anchor. */
const linksOf = (page: string) =>
  [
    ...pages
      .get(page)!
      .replaceAll(/(`+).*?\1/g, "")
      .matchAll(/\]\(([^)\s]+)|^\[.+\]: (\S+)|\b(?:src|href)="([^"]+)/gm)
  ]
    .map(([, inline, named, html]) => decodeURI((inline ?? named ?? html)!))
    .filter((link) => !/^[a-z]+:/.test(link))
    .map((link) => (link.startsWith("#") ? page + link : posix.join(posix.dirname(page), link)))

const problems: Array<string> = []
const check = (source: string, link: string) => {
  const [path = "", anchor] = link.split("#")
  if (!files.includes(path) && !files.some((file) => file.startsWith(posix.join(path, "/"))))
    problems.push(`${source} links to ${path}, which does not exist`)
  else if (anchor !== undefined && anchors.get(path)?.has(anchor) === false)
    problems.push(`${source} links to ${link}, but that page has no such heading`)
}

for (const page of pages.keys())
  for (const link of isRecord(page) ? [] : linksOf(page))
    if (isCopiedIntoProjects(page)) problems.push(`${page} links to ${link}, which a project lacks`)
    else check(page, link)

const pathOfPage = String.raw`\bdocs/[[:alnum:]/_-]+\.md(#[[:alnum:]_-]+)?`
for (const line of git("grep", "--untracked", "-IoE", pathOfPage)) {
  const [file = "", link = ""] = line.split(":")
  if (!isRecord(file)) check(file, link)
}

const manual = [...pages.keys()].filter((page) => page.startsWith("docs/"))
const reached = new Set<string>(manual.filter((page) => page === "docs/README.md"))
for (const page of reached) {
  const paths = new Set(linksOf(page).map((link) => link.replace(/\/?(#.*)?$/, "")))
  // A link to a folder shows its pages.
  for (const other of manual)
    if (paths.has(other) || paths.has(posix.dirname(other))) reached.add(other)
}
for (const page of manual)
  if (!reached.has(page)) problems.push(`no links lead from docs/README.md to ${page}`)

for (const problem of new Set(problems)) console.error(problem)
if (problems.length > 0) process.exitCode = 1
