/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Replacements for JRaft classes; see {@link com.alipay.sofa.jraft}. */
package com.alipay.sofa.jraft.util;
