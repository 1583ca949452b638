/** What several views show. */
import { createContext } from "react"
import type { Profile } from "../api.ts"

/** Of the user who is signed in. */
export const Username = createContext<string | undefined>(undefined)

export const Avatar = ({ name }: { name: string }) => {
  const hue = [...name].reduce((sum, letter) => (sum * 31 + letter.codePointAt(0)!) % 360, 0)
  return (
    <span className="avatar" title={name} style={{ background: `oklch(0.5 0.12 ${hue})` }}>
      {[...name][0]}
    </span>
  )
}

export const Byline = ({ author, createdAt }: { author: typeof Profile.Type; createdAt: Date }) => (
  <div className="byline">
    <Avatar name={author.username} />
    <b>{author.username}</b>
    <time>{createdAt.toLocaleString([], { dateStyle: "medium", timeStyle: "short" })}</time>
  </div>
)

export const Tags = ({ tags }: { tags: ReadonlyArray<string> }) => (
  <div className="tags">
    {tags.map((tag) => (
      <a key={tag} href={`#/tag/${encodeURIComponent(tag)}`}>
        {tag}
      </a>
    ))}
  </div>
)

/** The errors of this API have a field and a text. Those of Distri have a message. */
export const Problem = ({ error }: { error: Error | undefined }) =>
  error && (
    <p role="alert">
      {"field" in error && "text" in error ? `${error.field} ${error.text}` : error.message}
    </p>
  )
