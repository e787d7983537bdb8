/** The description of a method, and the encoding of its messages. `codegen/grpc-methods.ts` generates descriptions from `.proto` files. */
import protobuf from "protobufjs/light.js";
import { messageOf } from "../errors/index.ts";
import { GrpcError } from "./status.ts";

export interface GrpcMethod<Request, Response> {
  /** `/package.Service/Method` */
  readonly path: string;
  readonly request: MessageName<Request>;
  readonly response: MessageName<Response>;
}

export interface MessageName<Message> {
  readonly name: string;
  /** All messages of the file, in the JSON of protobufjs. */
  readonly file: protobuf.INamespace;
  /** Never set: it only gives the type. */
  readonly message?: Message;
}

/** A message to encode. A missing field has its default value. */
export type Encodable<Message> = Message extends readonly (infer Item)[]
  ? readonly Encodable<Item>[]
  : Message extends object
    ? { readonly [Field in keyof Message]?: Encodable<Message[Field]> | null | undefined }
    : Message;

const roots = new WeakMap<protobuf.INamespace, protobuf.Root>();

function typeOf({ name, file }: MessageName<unknown>): protobuf.Type {
  let root = roots.get(file);
  if (root === undefined) roots.set(file, (root = protobuf.Root.fromJSON(file)));
  return root.lookupType(name);
}

/** Replaces text that is not Unicode, because Go refuses a message that contains any. Ignores fields that the message does not have. */
export function encode<Message>(
  type: MessageName<Message>,
  message: Encodable<Message>,
): Uint8Array {
  const writer = protobuf.Writer.create();
  const writeString = writer.string.bind(writer);
  writer.string = (text) => writeString(text.toWellFormed());
  return typeOf(type)
    .encode(message as object, writer)
    .finish();
}

/** @throws {GrpcError} if the bytes are no such message */
export function decode<Message>(name: MessageName<Message>, bytes: Uint8Array): Message {
  const type = typeOf(name);
  try {
    return type.toObject(type.decode(bytes), { defaults: true, longs: Number }) as Message;
  } catch (error) {
    throw new GrpcError("invalidArgument", `invalid ${name.name}: ${messageOf(error)}`);
  }
}
