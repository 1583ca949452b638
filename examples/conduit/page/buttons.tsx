/** Buttons that show their write at once. Distri takes it back if the cloud refuses it. */
import { useMutation } from "distri/react"
import { use } from "react"
import * as Api from "../api.ts"
import { Problem, Username } from "./parts.tsx"

type Summary = typeof Api.Summary.Type

const useFavorite = (favorited: boolean) =>
  useMutation(favorited ? Api.Favorite : Api.Unfavorite, {
    optimistic: ({ slug }, update) => {
      const mark = <A extends Summary>(article: A): A =>
        article.slug === slug && article.favorited !== favorited
          ? { ...article, favorited, favoritesCount: article.favoritesCount + (favorited ? 1 : -1) }
          : article
      update(Api.GetArticle, ({ article }) => ({ article: mark(article) }))
      for (const query of [Api.ListArticles, Api.Feed])
        update(query, (list) => ({ ...list, articles: list.articles.map(mark) }))
    }
  })

export const FavoriteButton = ({ article }: { article: Summary }) => {
  const { error, mutate } = useFavorite(!article.favorited)
  const isSignedIn = use(Username) !== undefined
  return (
    <>
      <Problem error={error} />
      <button
        className="favorite"
        title="Favourite"
        aria-pressed={article.favorited}
        onClick={() => (isSignedIn ? mutate({ slug: article.slug }) : location.assign("#/signin"))}
      >
        ♥ {article.favoritesCount}
      </button>
    </>
  )
}

export const FollowButton = ({ author }: { author: typeof Api.Profile.Type }) => {
  const { following, username } = author
  const { error, mutate } = useMutation(following ? Api.Unfollow : Api.Follow, {
    optimistic: (_, update) =>
      update(Api.GetArticle, ({ article }) => ({
        article:
          article.author.username === username
            ? { ...article, author: { ...article.author, following: !following } }
            : article
      }))
  })
  return (
    <>
      <Problem error={error} />
      <button aria-pressed={following} onClick={() => mutate({ username })}>
        {following ? "Following" : "Follow"}
      </button>
    </>
  )
}
