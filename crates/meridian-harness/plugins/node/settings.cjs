// The variables of the protocol and the real timer, read before the program can change them.
"use strict";

module.exports = {
  clockDirectory: process.env.MERIDIAN_CLOCK,
  eventsFile: process.env.MERIDIAN_TEST_EVENTS,
  selectionFile: process.env.MERIDIAN_TEST_SELECTION,
  root: process.env.MERIDIAN_TEST_ROOT,
  /** The test that started this process. It is empty if that is one of several. */
  parentTest: process.env.MERIDIAN_TEST_ID,
  isVersion3: Boolean(process.env.MERIDIAN_TEST_VERSION_3),
  isVersion4: Boolean(process.env.MERIDIAN_TEST_VERSION_4),
  realSetTimeout: setTimeout,
};
