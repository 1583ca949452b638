/** One article, with its comments. */
import { useLive, useMutation } from "distri/react"
import { use, useState } from "react"
import { AddComment, DeleteArticle, GetArticle, ListComments } from "../api.ts"
import { FavoriteButton, FollowButton } from "./buttons.tsx"
import { Byline, Problem, Tags, Username } from "./parts.tsx"

export const Article = ({ slug }: { slug: string }) => {
  const { error, value } = useLive(GetArticle, { slug })
  const comments = useLive(ListComments, { slug }).value?.comments
  const remove = useMutation(DeleteArticle)
  const me = use(Username)
  if (value === undefined) return <Problem error={error} />
  const { article } = value
  const onDelete = () =>
    remove.mutate({ slug }).then(
      () => location.assign("#/"),
      () => {}
    )
  return (
    <div className="narrow">
      <article className="card">
        <h1>{article.title}</h1>
        <div className="row">
          <Byline {...article} />
          <Problem error={remove.error} />
          {me === article.author.username && <button onClick={onDelete}>Delete</button>}
          {me && me !== article.author.username && <FollowButton author={article.author} />}
          <FavoriteButton article={article} />
        </div>
        <p className="body">{article.body}</p>
        <Tags tags={article.tagList} />
      </article>
      <h3>Comments</h3>
      {comments?.map((comment, at) => (
        <div key={at} className="card comment">
          <Byline {...comment} />
          <p>{comment.body}</p>
        </div>
      ))}
      {me ? (
        <NewComment slug={slug} username={me} />
      ) : (
        <p className="empty">
          <a href="#/signin">Sign in</a> to write a comment.
        </p>
      )}
    </div>
  )
}

const NewComment = ({ slug, username }: { slug: string; username: string }) => {
  const [body, setBody] = useState("")
  const { error, mutate } = useMutation(AddComment, {
    optimistic: ({ comment }, update) => {
      const now = new Date()
      const author = { username, bio: "", image: "", following: false }
      const added = { ...comment, id: 0, author, createdAt: now, updatedAt: now }
      update(ListComments, (list, payload) =>
        payload.slug === slug ? { comments: [...list.comments, added] } : list
      )
    }
  })
  return (
    <form
      className="row"
      onSubmit={(event) => {
        event.preventDefault()
        setBody("")
        mutate({ slug, comment: { body } }).catch(() => setBody((typed) => typed || body))
      }}
    >
      <input
        aria-label="Comment"
        placeholder="Write a comment…"
        required
        value={body}
        onChange={({ target }) => setBody(target.value)}
      />
      <button className="primary">Post</button>
      <Problem error={error} />
    </form>
  )
}
