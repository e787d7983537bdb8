/**
 * Values by prefix, in a radix tree. The time to find the prefixes of a key depends on its length,
 * not on the number of prefixes.
 */
import { commonLengthOf } from "./keys.ts";

/** A node of the radix tree. Each node but the root has a value, or at least two children. */
export interface PrefixNode<V> {
  readonly prefix: string;
  value: V | undefined;
  parent: PrefixNode<V> | undefined;
  /** The nodes below this one, by the character that follows `prefix`. */
  children: Map<string, PrefixNode<V>> | undefined;
}

const createNode = <V>(prefix: string): PrefixNode<V> => ({
  prefix,
  value: undefined,
  parent: undefined,
  children: undefined,
});

function attach<V>(parent: PrefixNode<V>, child: PrefixNode<V>): PrefixNode<V> {
  (parent.children ??= new Map()).set(child.prefix.charAt(parent.prefix.length), child);
  child.parent = parent;
  return child;
}

const childToward = <V>(node: PrefixNode<V>, text: string): PrefixNode<V> | undefined =>
  node.children?.get(text.charAt(node.prefix.length));

/**
 * Returns the child whose prefix is also one of `text`.
 *
 * @param node its prefix must be one of `text`
 */
function matchingChild<V>(node: PrefixNode<V>, text: string): PrefixNode<V> | undefined {
  const child = childToward(node, text);
  if (child === undefined) return undefined;
  const start = node.prefix.length + 1;
  return text.slice(start, child.prefix.length) === child.prefix.slice(start) ? child : undefined;
}

/** Copies a slice of a text, because the slice would keep the whole text in memory. */
const copyOf = (slice: string): string => JSON.parse(JSON.stringify(slice)) as string;

export class PrefixTree<V> {
  readonly #root = createNode<V>("");

  /**
   * Sets the value of a prefix.
   *
   * @returns the argument for `delete`
   */
  set(prefix: string, value: V): PrefixNode<V> {
    let node = this.#root;
    for (let child; (child = matchingChild(node, prefix)) !== undefined;) node = child;
    const sibling = childToward(node, prefix);
    if (sibling !== undefined) {
      const common = prefix.slice(0, commonLengthOf(prefix, sibling.prefix));
      node = attach(node, createNode(copyOf(common)));
      attach(node, sibling);
    }
    if (node.prefix.length < prefix.length) node = attach(node, createNode(prefix));
    node.value = value;
    return node;
  }

  delete(node: PrefixNode<V>): void {
    node.value = undefined;
    this.#prune(node);
  }

  #prune({ prefix, value, parent, children }: PrefixNode<V>): void {
    if (parent === undefined || value !== undefined || (children?.size ?? 0) > 1) return;
    const [child] = children?.values() ?? [];
    if (child !== undefined) {
      attach(parent, child);
      return;
    }
    parent.children?.delete(prefix.charAt(parent.prefix.length));
    this.#prune(parent);
  }

  /**
   * Adds the values of all prefixes of these keys. It continues at the common prefix of neighbors,
   * so sorted keys are fastest.
   */
  collect(keys: readonly string[], to: Set<V>): void {
    let node = this.#root;
    if (node.value !== undefined && keys.length > 0) to.add(node.value);
    let previous = "";
    for (const key of keys) {
      const common = node.parent === undefined ? 0 : commonLengthOf(previous, key);
      while (node.parent !== undefined && node.prefix.length > common) node = node.parent;
      for (let child; (child = matchingChild(node, key)) !== undefined;) {
        node = child;
        if (node.value !== undefined) to.add(node.value);
      }
      previous = key;
    }
  }
}
