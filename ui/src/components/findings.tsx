/** Sentences below the heading of a page that need attention. Empty ones are left out. */
export function Findings({ texts }: { readonly texts: readonly string[] }) {
  return (
    <>
      {texts
        .filter((text) => text !== "")
        .map((text) => (
          <p key={text} class="finding">
            {text}
          </p>
        ))}
    </>
  );
}

/** States what the verdict in the heading assumes, or cannot know. Empty texts are left out. */
export function Basis({ texts }: { readonly texts: readonly string[] }) {
  const text = texts.filter((one) => one !== "").join(" ");
  return text === "" ? null : <p class="detail">{text}</p>;
}
