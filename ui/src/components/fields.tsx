/** A list of names and values. Fields without a value are left out. */
import "./fields.css";

export interface FieldsProps {
  readonly title: string;
  readonly fields: readonly (readonly [name: string, value: string])[];
}

export function Fields({ title, fields }: FieldsProps) {
  const shown = fields.filter(([, value]) => value !== "");
  if (shown.length === 0) return null;
  return (
    <section class="fields">
      <h2>{title}</h2>
      <dl>
        {shown.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{isWebAddress(value) ? <WebLink url={value} /> : value}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

/** Values come from services, so other schemes, such as `javascript:`, are not linked. */
const isWebAddress = (value: string): boolean => /^https?:\/\/\S+$/i.test(value);

function WebLink({ url }: { readonly url: string }) {
  return (
    <a href={url} target="_blank" rel="noreferrer">
      {url}
    </a>
  );
}
