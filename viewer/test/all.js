// The browser tests. They run in one process, so that they share one Chromium.

import './raftkv.js';
import './outcomes.js';
import './manual.js';
import './hostile.js';
import './long.js';
import './explore.js';
