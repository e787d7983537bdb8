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
