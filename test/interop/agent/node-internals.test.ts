/** @module-tag ci */
// The tests of the sources run on the Node of the executable. The library also supports the
// installed one.
// oxlint-disable-next-line import/no-unassigned-import -- the file registers its tests
import "../../../src/platform/node/internals.test.ts";
