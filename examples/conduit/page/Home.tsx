/** The lists of articles: everybody's, those with a tag, or the user's own feed. */
import { useLive } from "distri/react"
import { use, useState } from "react"
import { Feed, ListArticles, ListTags, type Summary } from "../api.ts"
import { FavoriteButton } from "./buttons.tsx"
import { Byline, Problem, Tags, Username } from "./parts.tsx"

const limit = 10

export const Home = ({ isFeed = false, tag }: { isFeed?: boolean; tag?: string }) => {
  const [offset, setOffset] = useState(0)
  const list = useLive(isFeed ? Feed : ListArticles, { limit, offset, ...(tag && { tag }) })
  const tags = useLive(ListTags).value?.tags ?? []
  const isSignedIn = use(Username) !== undefined
  const count = list.value?.articlesCount
  return (
    <div className="columns">
      <section>
        <nav className="tabs">
          <a href="#/" aria-current={!isFeed && !tag}>
            All articles
          </a>
          {isSignedIn && (
            <a href="#/feed" aria-current={isFeed}>
              Your feed
            </a>
          )}
          {tag && <a aria-current>#{tag}</a>}
        </nav>
        <Problem error={list.error} />
        {list.value?.articles.map((article) => (
          <Preview key={article.slug} article={article} />
        ))}
        {count === 0 && (
          <p className="empty">
            {isFeed ? "Follow an author, and their articles appear here." : "No articles yet."}
          </p>
        )}
        <div className="row pages">
          {offset > 0 && <button onClick={() => setOffset(offset - limit)}>Newer</button>}
          {offset + limit < (count ?? 0) && (
            <button onClick={() => setOffset(offset + limit)}>Older</button>
          )}
        </div>
      </section>
      {tags.length > 0 && (
        <aside>
          <h3>Tags</h3>
          <Tags tags={tags.slice(0, 40)} />
        </aside>
      )}
    </div>
  )
}

const Preview = ({ article }: { article: typeof Summary.Type }) => (
  <article className="card">
    <div className="row">
      <Byline {...article} />
      <FavoriteButton article={article} />
    </div>
    <h2>
      <a href={`#/article/${article.slug}`}>{article.title}</a>
    </h2>
    <p className="muted">{article.description}</p>
    <Tags tags={article.tagList} />
  </article>
)
