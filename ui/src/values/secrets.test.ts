import { expect, test } from "vitest";
import { isMasked } from "./secrets.ts";

test.each([
  ["config/payments/api_key", "a"],
  ["app/stripeApiKey", "a"],
  ["app/DB_PASS", "a"],
  ["app/dbpassword", "a"],
  ["secrets/stripe", "a"],
  ["ci/github-token", "a"],
  ["web/tls.key", "a"],
  ["app/db.json", '{ "user": "a", "password": "b" }'],
  ["app/data", "db:\n  clientSecret: b"],
  ["app/env", "AWS_ACCESS_KEY_ID=b"],
  ["app/url", "postgres://app:b@db/app"],
  ["app/hook", "https://example.com/?token=b"],
  ["web/site.pem", "-----BEGIN EC PRIVATE KEY-----"],
])("masks %s with the value %j", (key, text) => {
  expect(isMasked(key, "", text)).toBe(true);
});

test.each([
  ["app/keyboard", "us"],
  ["app/passing_only", "true"],
  ["app/tokenizer", "simple"],
  ["app/labels.json", '[{ "key": "team" }]'],
  ["app/url", "https://example.com:8443/a@b"],
  ["app/motd", "Please change your password today"],
])("shows %s with the value %j", (key, text) => {
  expect(isMasked(key, text)).toBe(false);
});
