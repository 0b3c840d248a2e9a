/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.packaging;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** The Java version, class names and string literals of a class file. Java 17 has no API that reads them. */
record ConstantPool(int javaVersion, List<String> classes, List<String> strings) {
    /** See section 4.4 of the JVM specification. */
    static ConstantPool parse(byte[] classFile) throws IOException {
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(classFile));
        in.skipNBytes(6);
        int javaVersion = in.readUnsignedShort() - 44;
        String[] texts = new String[in.readUnsignedShort()];
        List<Integer> classes = new ArrayList<>();
        List<Integer> strings = new ArrayList<>();
        int index = 1;
        while (index < texts.length) {
            int tag = in.readUnsignedByte();
            switch (tag) {
                case 1 -> texts[index] = in.readUTF();
                case 7 -> classes.add(in.readUnsignedShort());
                case 8 -> strings.add(in.readUnsignedShort());
                case 5, 6 -> in.skipNBytes(8);
                case 15 -> in.skipNBytes(3);
                case 16, 19, 20 -> in.skipNBytes(2);
                default -> in.skipNBytes(4);
            }
            index += tag == 5 || tag == 6 ? 2 : 1;
        }
        return new ConstantPool(
                javaVersion,
                classes.stream().map(i -> texts[i]).toList(),
                strings.stream().map(i -> texts[i]).toList());
    }
}
