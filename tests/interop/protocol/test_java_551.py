"""RocketMQ's Java client 5.5.1, unmodified, does all that 5.5.0 does."""

import unittest

from tests.interop.java_features import JavaFeatures, JavaRecalls


class Java551(JavaFeatures, JavaRecalls, unittest.TestCase):
    version = "5.5.1"
